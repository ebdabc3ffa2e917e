// Parses a pod's `volumeAttributes`. Whoever can create a pod writes them, and the driver runs as root on the node. So
// they select only what the pod's own token obtains: no address, auth method, command, local path or `{{workload.…}}`
// value.
import { status } from '@grpc/grpc-js';
import { parseFiles, requireFewCertificates } from '@lockstep/service/delivery/parse-files';
import { ConfigError, parseSettings } from '@lockstep/service/delivery/setting';
import { StatusError } from '../grpc-methods.ts';
import { getLoginRole } from '../service/read-definition.ts';
import type { ServiceSpec, SpiffeSpec, WorkloadSpec } from '../workload/options.ts';
import { workloadNamePattern, workloadNameRule } from '../workload/workload-name.ts';
import type { DriverSettings, VolumeRequest } from './volume-request.ts';

/** Maximum size of the attribute `files`. */
const filesAttributeBytesMax = 16 * 1024;
/** Maximum number of characters that YAML aliases add to that attribute. */
const filesAliasedLengthMax = 128 * 1024;
/** Maximum size of any other attribute. Each is a name, a path or a Boolean. */
const attributeBytesMax = 1_024;

type TokenDelivery = Pick<WorkloadSpec, 'hasTokenFile' | 'apiProxy'>;

export type VolumeSpec = TokenDelivery & {
  /** The role of the Kubernetes auth method. */
  readonly role: string;
} & (Pick<WorkloadSpec, 'spiffe' | 'files'> | Pick<ServiceSpec, 'service' | 'mountPath'>);

const attributeNames = ['service', 'role', 'files', 'spiffe', 'federation', 'token', 'api_proxy', 'mount_path'];

/** @throws {StatusError} INVALID_ARGUMENT, naming the attribute. */
export function parseVolumeAttributes(
  attributes: VolumeRequest['attributes'],
  defaults: Pick<DriverSettings, 'spiffe'>,
): VolumeSpec {
  try {
    const unknown = Object.keys(attributes).find((name) => !attributeNames.includes(name));
    if (unknown !== undefined)
      throw new ConfigError(
        `unknown attribute ${JSON.stringify(unknown.slice(0, 100))}; use ${attributeNames.join(', ')}`,
      );
    for (const [name, value] of Object.entries(attributes)) {
      const bytesMax = name === 'files' ? filesAttributeBytesMax : attributeBytesMax;
      if (Buffer.byteLength(value) > bytesMax) throw new ConfigError(`${name} must have at most ${bytesMax} bytes`);
    }
    const { service, mount_path: mountPath, token = 'true', api_proxy: proxy = 'false' } = attributes;
    const common = {
      hasTokenFile: parseBoolean('token', token),
      // A port would be in the driver's network, and not in the pod's.
      apiProxy: parseBoolean('api_proxy', proxy) ? { forcesToken: false } : undefined,
    };
    if (service === undefined && mountPath !== undefined) throw new ConfigError('mount_path needs service');
    if (service === undefined) return parseRoleVolume({ spiffe: defaults.spiffe ?? '', ...attributes }, common);
    const other = ['role', 'files', 'spiffe', 'federation'].find((name) => name in attributes);
    if (other !== undefined)
      throw new ConfigError(`${other} cannot be combined with service, whose definition replaces it`);
    if (!workloadNamePattern.test(service)) throw new ConfigError(`service must be a name of ${workloadNameRule}`);
    // The path is only text for the pod. The driver never opens it.
    if (mountPath !== undefined && !/^(\/[\w.@+-]+)+$/.test(mountPath))
      throw new ConfigError("mount_path must be the container's mountPath, such as /run/lockstep");
    return { ...common, role: getLoginRole(service), service, ...(mountPath !== undefined && { mountPath }) };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new StatusError(status.INVALID_ARGUMENT, `volumeAttributes: ${error.message}`);
  }
}

function parseRoleVolume(
  attributes: VolumeRequest['attributes'],
  { hasTokenFile, apiProxy }: TokenDelivery,
): VolumeSpec {
  const { role = '', files = '', spiffe: path = '', federation = 'false' } = attributes;
  if (role === '') throw new ConfigError('service or role is required');
  const isFederated = parseBoolean('federation', federation);
  if (isFederated && path === '') throw new ConfigError('federation needs spiffe');
  const spiffe = path === '' ? undefined : { ...parseSpiffeRole(path), workload: {}, isFederated };
  const document = parseSettings(files, 'files', filesAliasedLengthMax);
  const specs = parseFiles(document, { hasSpiffe: spiffe !== undefined, hasTokenFile, allowedWrites: 'credentials' });
  requireFewCertificates(specs);
  if ((spiffe ?? apiProxy) === undefined && specs.length === 0 && !hasTokenFile)
    throw new ConfigError('the volume would be empty');
  return { role, spiffe, files: specs, hasTokenFile, apiProxy };
}

/** @throws {ConfigError} Unless `path` has the form `MOUNT/role/NAME`. */
export function parseSpiffeRole(path: string): Pick<SpiffeSpec, 'mount' | 'role'> {
  const [, mount, role] = /^(\w[\w.-]*(?:\/\w[\w.-]*)*)\/role\/(\w[\w.-]*)$/.exec(path) ?? [];
  if (mount === undefined || role === undefined)
    throw new ConfigError("spiffe must be a role's path, such as spiffe/role/pods");
  return { mount, role };
}

function parseBoolean(name: string, value: string): boolean {
  if (value !== 'true' && value !== 'false') throw new ConfigError(`${name} must be "true" or "false"`);
  return value === 'true';
}
