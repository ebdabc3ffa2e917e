// Validates a definition without looking at a cluster. Its values end up in policies and roles, so each has a strict
// syntax.
import { fileKeys, parseFiles } from './delivery/parse-files.ts';
import { ConfigError, parseSettings, type Setting, SettingError } from './delivery/setting.ts';
import { untrustedCertificatesMax } from './delivery/limits.ts';
import { type CertificateRequest, type FileSource, type FileSpec, type Mapping } from './delivery/file-spec.ts';
import { refersToFolder } from './delivery/files-variable.ts';
import { relaysFileName } from './delivery/parse-relay.ts';
import { parseServiceVariables } from './delivery/parse-variables.ts';
import type { ServiceDefinition, ServiceFile, ServiceIdentity, ServicePlace } from '@lockstep/reports/service-reports';
import { definitionBytesMax, peersMax } from './limits.ts';
import { namePattern, nameRule, pathPattern, pathRule } from './names.ts';
import { parsePlace } from './places.ts';
import { type KeyPath, ServiceError } from './service-error.ts';

/** Maximum entries of each of `env`, `allow` and `files`. An agent writes at most 100 files for a workload. */
const entriesMax = 48;

/** A valid definition. */
export interface ParsedService {
  readonly name: string;
  /**
   * In canonical form: keys and peers are sorted, scalars are text, and empty members without a meaning are omitted.
   */
  readonly definition: ServiceDefinition;
  /** The entries of `env_from`, `env` and `require`, in that order. */
  readonly variables: readonly Mapping[];
  readonly files: readonly FileSpec[];
  /** One for each source of a variable or a file. */
  readonly sources: readonly DeclaredSource[];
}

export interface DeclaredSource {
  /** The entry of `env_from`, `env` or `files`, or that of its `sources`. */
  readonly keyPath: KeyPath;
  /** The path as it is written, without a field. */
  readonly path: string;
  readonly source: FileSource;
  /** The field that the entry selects, if any. */
  readonly field: string | undefined;
  /** Set if a relay reads the path, so that the program does not receive its fields. */
  readonly isRelayed?: true;
}

const dnsNamePattern = /^(?=.{1,253}$)(\*\.)?([a-z\d_]([\w-]*[a-z\d_])?\.)*(?!\d+$)[a-z\d]([\w-]*[a-z\d])?$/i;

export const definitionKeys: readonly (keyof ServiceDefinition)[] = [
  'owner',
  'runs_on',
  'env_from',
  'env',
  'require',
  'files',
  'allow',
  'peers',
  'identity',
  'rollout',
];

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
    return { name, ...parseRoot(parseSettings(text, name).allowKeys(definitionKeys)) };
  } catch (error) {
    if (error instanceof SettingError) throw new ServiceError(name, error.path, error.rule);
    throw error instanceof ConfigError ? new ServiceError(name, [], 'is nested too deeply, or malformed') : error;
  }
}

function parseRoot(root: Setting): Omit<ParsedService, 'name'> {
  const owner = root.get('owner').asText(/^\P{Cc}{1,512}$/u, 'the name of an identity group');
  const place = parsePlace(root.get('runs_on'));
  const env = listEntries(root.get('env'));
  const files = listEntries(root.get('files'));
  const variables = parseServiceVariables(root);
  const listTexts = (key: string): readonly string[] =>
    root
      .get(key)
      .asOptionalList()
      .map((item) => item.asText());
  const whole = listTexts('env_from');
  const required = [...new Set(listTexts('require'))].sort();
  const allow = listEntries(root.get('allow'));
  const rollout = root.get('rollout').optional;
  if (!('hosts' in place)) rollout?.fail('needs runs_on.hosts, because only agents take part in a rollout');
  requireDistinctFiles(env, files);
  const fileOptions = { hasSpiffe: true, hasTokenFile: true, isService: true };
  const specs = files.length === 0 ? [] : parseFiles(root.get('files'), fileOptions);
  const sources = specs.flatMap((spec) => listFileSources(spec, root.get('files').get(spec.name)));
  const certificates = sources.filter(({ source }) => source.kind === 'certificate');
  if (new Set(certificates.map(({ source }) => JSON.stringify(source))).size > untrustedCertificatesMax)
    root.get('files').fail(`must request at most ${untrustedCertificatesMax} different certificates`);
  const peers = parsePeers(root.get('peers'));
  const identity = parseIdentity(root.get('identity'), place);
  const definition = {
    owner,
    runs_on: place,
    ...(whole.length === 0 ? {} : { env_from: whole }),
    ...(env.length === 0 ? {} : { env: Object.fromEntries(env.map(([key, value]) => [key, toVariable(value)])) }),
    ...(root.get('require').optional && { require: required }),
    ...(files.length === 0 ? {} : { files: Object.fromEntries(files.map(([key, file]) => [key, toFile(file)])) }),
    ...(allow.length === 0 ? {} : { allow: Object.fromEntries(allow.map(parseAllowedPath)) }),
    // On hosts, an empty list keeps the SVID with which the service refuses every caller.
    ...((peers.length > 0 || ('hosts' in place && root.get('peers').isEmptyList)) && { peers }),
    ...(root.get('identity').optional && { identity }),
    ...(rollout && { rollout: parseRollout(rollout) }),
  };
  return {
    definition,
    variables,
    files: specs,
    sources: [variables.flatMap((mapping, index) => listVariableSources(mapping, index, root)), sources].flatMap(
      (list) => list.toSorted((a, b) => compare(a.keyPath.join('/'), b.keyPath.join('/'))),
    ),
  };
}

/** Reports whether a definition's variables or files have `$LOCKSTEP_FILES`. */
export function usesFilesVariable({ env, files }: ServiceDefinition): boolean {
  return refersToFolder(JSON.stringify([env, files]));
}

const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);
const sortEntries = (mapping: Setting): ReturnType<Setting['asEntries']> =>
  mapping.asEntries().toSorted(([a], [b]) => compare(a, b));

function listEntries(mapping: Setting): ReturnType<Setting['asEntries']> {
  const entries = mapping.optional === undefined ? [] : sortEntries(mapping);
  return entries.length <= entriesMax ? entries : mapping.fail(`must have at most ${entriesMax} entries`);
}

function listVariableSources(mapping: Mapping, index: number, root: Setting): readonly DeclaredSource[] {
  if (mapping.kind === 'value' || mapping.kind === 'required') return [];
  const { name } = mapping;
  const setting = name === undefined ? root.get('env_from') : root.get('env').get(name);
  const entry = name === undefined ? ['env_from', index] : ['env', name];
  if (mapping.kind === 'relay') {
    const path = requireExactPath(mapping.rolePath, setting);
    return [{ keyPath: entry, path, source: { kind: 'secret', path }, field: undefined, isRelayed: true }];
  }
  return (mapping.kind === 'template' ? mapping.paths : [mapping.path]).map((path, at) => {
    const sourceName = mapping.kind === 'template' ? mapping.format.sourceNames?.[at] : undefined;
    return {
      keyPath: sourceName === undefined ? entry : [...entry, 'sources', sourceName],
      path,
      source: { kind: 'secret', path: requireExactPath(path, setting) },
      field: mapping.kind === 'field' ? mapping.field : undefined,
    };
  });
}

function parseAllowedPath([path, setting]: readonly [string, Setting]): readonly [string, ('read' | 'update')[]] {
  const capabilities = setting.asList().map((item) => item.asChoice(['read', 'update'] as const));
  return [
    requireExactPath(path, setting, 'one API path, such as transit/encrypt/shop'),
    [...new Set(capabilities)].sort(),
  ];
}

function parseRollout(rollout: Setting): NonNullable<ServiceDefinition['rollout']> {
  const limit = rollout.allowKeys(['max_parallel']).get('max_parallel');
  return { max_parallel: limit.asText(/^([1-9]\d{0,3}|([1-9]\d?|100)%)$/, 'from 1 to 9999, or from 1% to 100%') };
}

/** An agent writes `env`, `peers`, `relays`, and a file for each prefix. */
function requireDistinctFiles(env: ReturnType<Setting['asEntries']>, files: ReturnType<Setting['asEntries']>): void {
  const taken = new Set(['env', 'peers']);
  if ([...env, ...files].some(([, entry]) => hasRelay(entry))) taken.add(relaysFileName);
  for (const [prefix, setting] of env.filter(([, value]) => value.isText && !value.asText().includes('#'))) {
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

function hasRelay(entry: Setting): boolean {
  if (!entry.isMapping) return false;
  const sources = entry.get('sources').isMapping ? entry.get('sources').asEntries() : [];
  return entry.get('relay').optional !== undefined || sources.some(([, source]) => hasRelay(source));
}

function listFileSources({ name, sources, format }: FileSpec, file: Setting): readonly DeclaredSource[] {
  return sources.map((source, index) => {
    const sourceName = format.kind === 'template' ? format.sourceNames?.[index] : undefined;
    const setting = sourceName === undefined ? file : file.get('sources').get(sourceName);
    const keyPath = ['files', name, ...(sourceName === undefined ? [] : ['sources', sourceName])];
    if (source.kind === 'relay') {
      const path = requireExactPath(source.rolePath, setting);
      return { keyPath, path, source: { kind: 'secret', path }, field: undefined, isRelayed: true };
    }
    const from = setting.isText ? setting : setting.get('from');
    if (source.kind === 'certificate') requireExactNames(source, setting);
    return {
      keyPath,
      path: source.kind === 'svid' ? 'svid' : requireExactPath(from.asText(), from),
      source,
      field: format.kind === 'field' ? format.field : undefined,
    };
  });
}

function requireExactPath(path: string, setting: Setting, what = 'one secret, such as secret/shop/orders'): string {
  if (!pathPattern.test(path) || !path.includes('/')) setting.fail(`must name ${what}, with ${pathRule}`);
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

function parseIdentity(identity: Setting, place: ServicePlace): ServiceIdentity {
  const listed = identity.asOptionalList().map((item) => item.asChoice(['svid', 'token'] as const));
  if (listed.length > 0 && !('hosts' in place))
    identity.fail('needs runs_on.hosts, because a pod or a job always logs in');
  return [...new Set(listed)].sort();
}

const toVariable = (value: Setting): string | ServiceFile => (value.isText ? value.asText() : toFile(value));

function toFile(file: Setting): ServiceFile {
  const toValue = (value: Setting): ServiceFile[string] => {
    if (value.isMapping) return toFile(value);
    return value.isText ? value.asText(/^/) : value.asList().map((item) => item.asText());
  };
  return Object.fromEntries(sortEntries(file).map(([key, value]) => [key, toValue(value)]));
}
