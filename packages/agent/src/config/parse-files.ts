import { isIP } from 'node:net';
import {
  builtInNames,
  type FileFormat,
  type FileSource,
  type FileSpec,
  isValidFileName,
  keyTypes,
} from '../files/file-spec.ts';
import { filesPerWorkloadMax } from '../workload/limits.ts';
import type { Setting } from './setting.ts';

const certificateKeys = ['common_name', 'alt_names', 'ip_sans', 'uri_sans', 'ttl', 'key_type'];
export const fileKeys: readonly string[] = [
  'from',
  'format',
  'field',
  'template',
  'prefix',
  'password',
  ...certificateKeys,
];

/**
 * Parses a mapping from file names to their settings.
 *
 * @throws {ConfigError}
 */
export function parseFiles(
  files: Setting,
  workload: { readonly hasSpiffe: boolean; readonly hasTokenFile: boolean },
): readonly FileSpec[] {
  const { socket, token, svidChain, svidKey, bundle } = builtInNames;
  const reserved: readonly string[] = [
    socket,
    ...(workload.hasTokenFile ? [token] : []),
    ...(workload.hasSpiffe ? [svidChain, svidKey, bundle] : []),
  ];
  if (files.asEntries().length > filesPerWorkloadMax) files.fail(`must have at most ${filesPerWorkloadMax} files`);
  return files.asEntries().map(([name, file]) => {
    if (!isValidFileName(name))
      file.fail('must be named with letters, digits and ._@+-, and must not start with two dots');
    if (reserved.includes(name)) file.fail('is a file that the agent writes itself; choose another name');
    const source = parseSource(file.allowKeys(fileKeys));
    if (source.kind === 'svid' && !workload.hasSpiffe) file.get('from').fail('is svid, but the workload has no spiffe');
    return { name, sources: [source], format: parseFormat(file) };
  });
}

function parseSource(file: Setting): FileSource {
  const path = file.get('from').asApiPath();
  const [, mount, role] = /^(.+)\/(?:issue|sign)\/([^/]+)$/.exec(path) ?? [];
  const certificateSetting = certificateKeys.map((key) => file.get(key).optional).find(Boolean);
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
  const [field, template, prefix, password] = ['field', 'template', 'prefix', 'password'].map(
    (key) => file.get(key).optional,
  );
  const format = file.get('format').optional?.asChoice(['env', 'json', 'pem', 'pkcs12']);
  if (format !== 'env') prefix?.fail('needs format: env');
  if (format !== 'pkcs12') password?.fail('needs format: pkcs12');
  if (format !== undefined || field !== undefined) template?.fail('cannot be combined with format or field');
  if (template !== undefined) return { kind: 'template', text: template.asText() };
  if (format === undefined)
    return { kind: 'field', field: field?.asText() ?? file.fail('needs format, field or template') };
  if (format === 'pkcs12') {
    const isTrustStore = field?.asChoice(['trust_bundle']) !== undefined;
    return { kind: format, password: password?.asText() ?? 'changeit', isTrustStore };
  }
  field?.fail(`cannot be combined with format: ${format}`);
  if (format !== 'env') return { kind: format };
  return { kind: format, prefix: prefix?.asText(/^[A-Za-z_]\w*$/, 'a variable name, such as DB') ?? '' };
}
