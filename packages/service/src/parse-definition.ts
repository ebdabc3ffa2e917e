// Validates a definition without looking at a cluster. Its values end up in policies and roles, so each has a strict syntax.
import { fileKeys, parseFiles } from './delivery/parse-files.ts';
import { ConfigError, parseSettings, type Setting, SettingError } from './delivery/setting.ts';
import { untrustedCertificatesMax } from './delivery/limits.ts';
import type { CertificateRequest, FileSource, FileSpec } from './delivery/file-spec.ts';
import { isReservedVariable } from './delivery/reserved-variables.ts';
import { variableNamePattern } from './delivery/shell-syntax.ts';
import type { ServiceDefinition, ServiceFile } from '@lockstep/contract/service-reports';
import { definitionBytesMax, entriesMax, peersMax, variableNameLengthMax } from './limits.ts';
import { namePattern, nameRule, pathPattern, pathRule } from './names.ts';
import { parsePlace } from './places.ts';
import { type KeyPath, ServiceError } from './service-error.ts';

/** A valid definition. */
export interface ParsedService {
  readonly name: string;
  /** In canonical form: keys and peers are sorted, scalars are text, and empty members are omitted. */
  readonly definition: ServiceDefinition;
  /** One for each entry of `env`, and for each source of a file. */
  readonly sources: readonly DeclaredSource[];
}

export interface DeclaredSource {
  /** The entry of `env`, the file, or the entry of a file's `sources`. */
  readonly keyPath: KeyPath;
  /** The path as it is written, without a field. */
  readonly path: string;
  readonly source: FileSource;
  /** The field that the entry selects, if any. */
  readonly field: string | undefined;
}

const dnsNamePattern = /^(?=.{1,253}$)(\*\.)?([a-z\d_]([\w-]*[a-z\d_])?\.)*(?!\d+$)[a-z\d]([\w-]*[a-z\d])?$/i;

/** The settings of a service's file. A definition cannot name a file on the host. */
export const serviceFileKeys: readonly string[] = fileKeys.filter((key) => key !== 'template_file');

/**
 * Parses the definition of the service `name`.
 *
 * @param input - A JSON value. A member that is null counts as absent.
 * @throws {ServiceError}
 */
export function parseDefinition(name: string, input: unknown): ParsedService {
  if (!namePattern.test(name)) throw new ServiceError(name, [], `must have a name of ${nameRule}`);
  const text = JSON.stringify(input, (_key, value) => value ?? undefined) ?? '{}';
  if (Buffer.byteLength(text) > definitionBytesMax)
    throw new ServiceError(name, [], `must have at most ${definitionBytesMax} bytes as JSON`);
  try {
    return { name, ...parseRoot(parseSettings(text, name).allowKeys(['owner', 'runs_on', 'env', 'files', 'peers'])) };
  } catch (error) {
    if (error instanceof SettingError) throw new ServiceError(name, error.path, error.rule);
    throw error instanceof ConfigError ? new ServiceError(name, [], 'is nested too deeply, or malformed') : error;
  }
}

function parseRoot(root: Setting): Omit<ParsedService, 'name'> {
  const owner = root.get('owner').asText(/^\P{Cc}{1,512}$/u, 'the name of an identity group');
  const place = parsePlace(root.get('runs_on'));
  const [env, files] = [listEntries(root.get('env')), listEntries(root.get('files'))];
  const variables = env.map(([key, setting]) => parseVariable(key, setting));
  requireDistinctFiles(env, files);
  const specs = files.length === 0 ? [] : parseFiles(root.get('files'), { hasSpiffe: true, hasTokenFile: true });
  const sources = specs.flatMap((spec) => listFileSources(spec, root.get('files').get(spec.name)));
  const certificates = sources.filter(({ source }) => source.kind === 'certificate');
  if (new Set(certificates.map(({ source }) => JSON.stringify(source))).size > untrustedCertificatesMax)
    root.get('files').fail(`must request at most ${untrustedCertificatesMax} different certificates`);
  const peers = parsePeers(root.get('peers'));
  const definition = {
    owner,
    runs_on: place,
    ...(env.length === 0 ? {} : { env: Object.fromEntries(env.map(([key, value]) => [key, value.asText()])) }),
    ...(files.length === 0 ? {} : { files: Object.fromEntries(files.map(([key, file]) => [key, toFile(file)])) }),
    ...(peers.length === 0 ? {} : { peers }),
  };
  return {
    definition,
    sources: [...variables, ...sources.toSorted((a, b) => compare(a.keyPath.join('/'), b.keyPath.join('/')))],
  };
}

const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);
const sortEntries = (mapping: Setting): ReturnType<Setting['asEntries']> =>
  mapping.asEntries().toSorted(([a], [b]) => compare(a, b));

function listEntries(mapping: Setting): ReturnType<Setting['asEntries']> {
  const entries = mapping.optional === undefined ? [] : sortEntries(mapping);
  return entries.length <= entriesMax ? entries : mapping.fail(`must have at most ${entriesMax} entries`);
}

function parseVariable(name: string, setting: Setting): DeclaredSource {
  if (!variableNamePattern.test(name) || name.length > variableNameLengthMax)
    setting.fail(`must be named with up to ${variableNameLengthMax} letters, digits and _, and no leading digit`);
  const [path = '', field] = setting.asText(/^[^#]+(#[^#\s\p{Cc}]+)?$/u, 'PATH or PATH#FIELD').split('#');
  if (!path.includes('/'))
    setting.fail('must be the path of a secret, such as secret/shop/orders; literal values are not supported');
  if (field !== undefined && isReservedVariable(name))
    setting.fail('is a reserved variable, because it can make a program load other code; choose another name');
  return { keyPath: ['env', name], path, source: { kind: 'secret', path: requireExactPath(path, setting) }, field };
}

/** An agent writes `env`, `peers`, and a file for each prefix. */
function requireDistinctFiles(env: ReturnType<Setting['asEntries']>, files: ReturnType<Setting['asEntries']>): void {
  const taken = new Set(['env', 'peers']);
  for (const [prefix, setting] of env.filter(([, value]) => !value.asText().includes('#'))) {
    const file = `${prefix.toLowerCase()}.env`;
    if (taken.has(file)) setting.fail(`differs from another prefix only in case, and both would write ${file}`);
    taken.add(file);
  }
  for (const [name, file] of files) {
    if (taken.has(name)) file.fail('is a file that the agent writes itself; choose another name');
    if (file.isMapping) file.get('template_file').optional?.fail('is not available to a service; use template');
    file.allowKeys(serviceFileKeys);
  }
}

function listFileSources({ name, sources, format }: FileSpec, file: Setting): readonly DeclaredSource[] {
  return sources.map((source, index) => {
    const sourceName = format.kind === 'template' ? format.sourceNames?.[index] : undefined;
    const setting = sourceName === undefined ? file : file.get('sources').get(sourceName);
    const from = setting.isText ? setting : setting.get('from');
    if (source.kind === 'certificate') requireExactNames(source, setting);
    return {
      keyPath: ['files', name, ...(sourceName === undefined ? [] : ['sources', sourceName])],
      path: source.kind === 'svid' ? 'svid' : requireExactPath(from.asText(), from),
      source,
      field: format.kind === 'field' ? format.field : undefined,
    };
  });
}

function requireExactPath(path: string, setting: Setting): string {
  if (!pathPattern.test(path) || !path.includes('/'))
    setting.fail(`must name one secret, such as secret/shop/orders, with ${pathRule}`);
  if (/^(sys|auth|identity|cubbyhole)\//i.test(path))
    setting.fail('cannot name a path below sys/, auth/, identity/ or cubbyhole/');
  return path;
}

function requireExactNames(request: CertificateRequest, setting: Setting): void {
  const { commonName, altNames, ipSans, uriSans } = request;
  if (commonName === '' && altNames.length + ipSans.length + uriSans.length === 0)
    setting.fail('needs common_name, alt_names, ip_sans or uri_sans');
  if (commonName !== '' && (!dnsNamePattern.test(commonName) || commonName.length > 64))
    setting.get('common_name').fail('must be a DNS name of at most 64 characters');
  if (!altNames.every((name) => dnsNamePattern.test(name))) setting.get('alt_names').fail('must have only DNS names');
  if (uriSans.some((uri) => /[*{}]/.test(uri))) setting.get('uri_sans').fail('cannot have a wildcard or a template');
}

function parsePeers(peers: Setting): readonly string[] {
  const listed = peers.optional === undefined || peers.isEmptyList ? [] : peers.asList();
  const names = new Set(listed.map((peer) => peer.asText(namePattern, `the name of a service: ${nameRule}`)));
  return names.size <= peersMax ? [...names].sort() : peers.fail(`must have at most ${peersMax} services`);
}

function toFile(file: Setting): ServiceFile {
  const toValue = (value: Setting): ServiceFile[string] => {
    if (value.isMapping) return toFile(value);
    return value.isText ? value.asText() : value.asList().map((item) => item.asText());
  };
  return Object.fromEntries(sortEntries(file).map(([key, value]) => [key, toValue(value)]));
}
