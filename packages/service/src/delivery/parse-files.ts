import { envFileReaders } from '../env-file/readers.ts';
import { isIP } from 'node:net';
import {
  builtInNames,
  countFolders,
  type FileFormat,
  type FileSource,
  type FileSpec,
  isValidFileName,
  keyTypes,
  listRelaySources,
} from './file-spec.ts';
import { sourcesPerWorkloadMax, untrustedCertificatesMax } from './limits.ts';
import { type AllowedWrites, parameterKeys, parseParameters } from './parse-parameters.ts';
import { parseRelaySource, requireRelayFields } from './parse-relay.ts';
import { parseTemplateSetting } from './parse-template-setting.ts';
import { ConfigError, type Setting } from './setting.ts';

/** Maximum files of one workload, apart from the built-in ones. Each change rewrites all of them. */
const filesPerWorkloadMax = 100;
/** Maximum sources of one workload that are folders. Each needs a request for every secret below it. */
const foldersPerWorkloadMax = 8;

const certificateKeys = ['common_name', 'alt_names', 'ip_sans', 'uri_sans', 'ttl', 'key_type'];
const relayKeys = ['relay', 'port'];
/** The keys of a source that is not a relay. */
const sourceKeys = ['from', ...certificateKeys, ...parameterKeys];
export const fileKeys: readonly string[] = [
  'from',
  'sources',
  'format',
  'field',
  'template',
  'template_file',
  'prefix',
  'reader',
  'password',
  ...certificateKeys,
  ...parameterKeys,
  ...relayKeys,
];

interface FilesOptions {
  readonly hasSpiffe: boolean;
  readonly hasTokenFile: boolean;
  /** The directory to which `template_file` is relative. Without it, no setting can name a local file. */
  readonly templateDirectory?: string;
  /** Only a service has relays, and files without a source. */
  readonly isService?: boolean;
  /** Defaults to `none`. */
  readonly allowedWrites?: AllowedWrites;
}

/**
 * Parses a mapping from file names to their settings.
 *
 * @throws {ConfigError}
 */
export function parseFiles(files: Setting, workload: FilesOptions): readonly FileSpec[] {
  const { socket, apiSocket, token, svidChain, svidKey, bundle } = builtInNames;
  const reserved: readonly string[] = [
    socket,
    apiSocket,
    ...(workload.hasTokenFile ? [token] : []),
    ...(workload.hasSpiffe ? [svidChain, svidKey, bundle] : []),
  ];
  if (files.asEntries().length > filesPerWorkloadMax) files.fail(`must have at most ${filesPerWorkloadMax} files`);
  const specs = files.asEntries().map(([name, file]) => {
    if (!isValidFileName(name))
      file.fail('must be named with letters, digits and ._@+-, and must not start with two dots');
    if (reserved.includes(name)) file.fail('is a file that the agent writes itself; choose another name');
    const named = listNamedSources(file.allowKeys(fileKeys));
    const unnamed = workload.isService === true && isPlainText(file) ? [] : [file];
    const sources = (named?.map(([, source]) => source) ?? unnamed).map((source) => parseSource(source, workload));
    const sourceNames = named?.map(([sourceName]) => sourceName);
    const format = parseTemplateSetting(file, sourceNames, workload.templateDirectory) ?? parseFormat(file);
    const spec = { name, sources, format };
    requireRelayFields(spec, file);
    return spec;
  });
  requireDistinctRelays(files, specs);
  checkSourceCounts(
    files,
    specs.flatMap(({ sources }) => sources),
  );
  return specs;
}

/**
 * Applies the limit for files that the machine's administrator has not chosen.
 *
 * @throws {ConfigError}
 */
export function requireFewCertificates(files: readonly FileSpec[]): void {
  const certificates = files.flatMap(({ sources }) => sources.filter(({ kind }) => kind === 'certificate'));
  if (new Set(certificates.map((source) => JSON.stringify(source))).size > untrustedCertificatesMax)
    throw new ConfigError(`files must request at most ${untrustedCertificatesMax} different certificates`);
}

/** Reports whether a file has only a template that uses no variable. */
function isPlainText(file: Setting): boolean {
  const template = file.get('template');
  return file.asEntries().length === 1 && template.isText && !/\{[{%]/.test(template.asText());
}

function requireDistinctRelays(files: Setting, specs: readonly FileSpec[]): void {
  const relays = listRelaySources(specs);
  for (const relay of relays) {
    const others = relays.filter((other) => other !== relay);
    if (others.some(({ rolePath }) => rolePath === relay.rolePath))
      files.fail(`must have one port for the relay of ${relay.rolePath}`);
    if (others.some(({ port }) => port === relay.port)) files.fail(`must have one relay at port ${relay.port}`);
  }
}

function checkSourceCounts(files: Setting, sources: readonly FileSource[]): void {
  if (new Set(sources.map((source) => JSON.stringify(source))).size > sourcesPerWorkloadMax)
    files.fail(`must have at most ${sourcesPerWorkloadMax} different sources`);
  if (countFolders(sources) > foldersPerWorkloadMax)
    files.fail(`must have at most ${foldersPerWorkloadMax} different folders as sources`);
}

/** Returns the entries of `sources`, or undefined if the file has only `from`. */
export function listNamedSources(file: Setting): ReturnType<Setting['asEntries']> | undefined {
  const entries = file.get('sources').optional?.asEntries();
  if (entries === undefined) return undefined;
  if (entries.length === 0) file.get('sources').fail('must name at least one source');
  for (const key of [...sourceKeys, ...relayKeys]) file.get(key).optional?.fail('cannot be combined with sources');
  for (const [name, source] of entries) {
    if (!/^(?!(true|false|nil|null|empty|blank|and|or|not|contains|forloop)$)[A-Za-z_]\w*$/.test(name))
      source.fail('must be named with letters, digits and _, and not with a keyword of Liquid');
    if (!source.isText) source.allowKeys([...sourceKeys, ...relayKeys]);
  }
  return entries;
}

/** @param file - A path, or a mapping with `from` or `relay`. */
function parseSource(file: Setting, { hasSpiffe, isService, allowedWrites = 'none' }: FilesOptions): FileSource {
  const relay = file.isText ? undefined : file.get('relay').optional;
  if (relay !== undefined) {
    if (isService !== true) relay.fail('is available only to a service, because nothing else starts a relay');
    for (const key of sourceKeys) file.get(key).optional?.fail('cannot be combined with relay');
    return parseRelaySource(file);
  }
  if (!file.isText) file.get('port').optional?.fail('needs relay');
  const from = file.isText ? file : file.get('from');
  const path = from.asSourcePath();
  if (path === 'svid' && !hasSpiffe) from.fail('is svid, but the workload has no spiffe');
  const parameters = file.isText ? undefined : parseParameters(file, certificateKeys, allowedWrites);
  if (parameters !== undefined) return { kind: 'secret', path, parameters };
  const [, mount, role] = /^(.+)\/(?:issue|sign)\/([^/]+)$/.exec(path) ?? [];
  const certificateSetting = file.isText
    ? undefined
    : certificateKeys.map((key) => file.get(key).optional).find(Boolean);
  if (certificateSetting === undefined) return path === 'svid' ? { kind: 'svid' } : { kind: 'secret', path };
  if (mount === undefined || role === undefined)
    return certificateSetting.fail('needs a PKI role in from, such as pki/issue/web');
  const list = (key: string): readonly Setting[] => file.get(key).optional?.asList() ?? [];
  const parseName = (name: Setting): string =>
    name.asText(/^[!-+\--~]+$/, 'one name in ASCII, without spaces or commas');
  return {
    kind: 'certificate',
    mount,
    role,
    commonName: file.get('common_name').optional?.asText() ?? '',
    altNames: list('alt_names').map(parseName),
    ipSans: list('ip_sans').map((ip) => (isIP(ip.asText()) === 0 ? ip.fail('must be an IP address') : ip.asText())),
    uriSans: list('uri_sans').map(parseName),
    ttlSeconds: file.get('ttl').optional?.asSeconds(1),
    keyType: file.get('key_type').optional?.asChoice(keyTypes) ?? 'ec-256',
  };
}

function parseFormat(file: Setting): FileFormat {
  const [field, prefix, reader, password] = ['field', 'prefix', 'reader', 'password'].map(
    (key) => file.get(key).optional,
  );
  const format = file
    .get('format')
    .optional?.asChoice(['env', 'json', 'pem', 'pkcs12', 'aws-credentials', 'aws-process']);
  if (format !== 'env') (prefix ?? reader)?.fail('needs format: env');
  if (format !== 'pkcs12') password?.fail('needs format: pkcs12');
  file.get('sources').optional?.fail('needs template or template_file');
  if (format === undefined)
    return { kind: 'field', field: field?.asText() ?? file.fail('needs format, field, template or template_file') };
  if (format === 'pkcs12') {
    const isTrustStore = field?.asChoice(['trust_bundle']) !== undefined;
    return { kind: format, password: password?.asText() ?? 'changeit', isTrustStore };
  }
  field?.fail(`cannot be combined with format: ${format}`);
  if (format !== 'env') return { kind: format };
  return {
    kind: format,
    prefix: prefix?.asText(/^[A-Za-z_]\w*$/, 'a variable name, such as DB') ?? '',
    ...(reader === undefined ? {} : { reader: reader.asChoice(envFileReaders) }),
  };
}
