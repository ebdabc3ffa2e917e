// Converts the fields of a secret or a certificate to the content of a file. No error quotes a value.
import type { JsonObject } from '@lockstep/client/client';
import { formatEnvFile, ReservedNamesError } from '@lockstep/service/env-file/format';
import { NoCommonFormError } from '@lockstep/service/env-file/format-assignment';
import { FormatError } from '@lockstep/service/env-file/format-error';
import { encodePkcs12KeyStore } from '@lockstep/x509/pkcs12';
import { parseUntrustedCertificates, parseUntrustedPrivateKey } from '@lockstep/x509/untrusted-key';
import { toVariables } from '../format/variables.ts';
import { buildEnvFile } from '../run/environment.ts';
import { listPaths } from '@lockstep/service/delivery/variables';
import { renderTemplate } from '../templates/render-template.ts';
import { fieldListLengthMax } from '../workload/limits.ts';
import type { FileFormat, Mapping } from '@lockstep/service/delivery/file-spec';
import { exportPkcs8 } from '@lockstep/x509/ml-dsa';

export interface RenderedFile {
  /** What the file is made of. It changes exactly when the file must be written again. */
  readonly input: string | Uint8Array;
  /** Returns the content. A key store has random salts, so it differs between calls. */
  readonly encode: () => string | Uint8Array;
}

/**
 * @param sources - The fields of each of the file's sources.
 * @param expiresMs - When the lease of the first source ends, if it has one.
 * @throws If a field that the format needs is missing or malformed.
 */
export function renderFile(format: FileFormat, sources: readonly JsonObject[], expiresMs?: number): RenderedFile {
  if (format.kind === 'pkcs12') return renderKeyStore(format, sources[0] ?? {});
  const input = renderText(format, sources, expiresMs);
  return { input, encode: () => input };
}

function renderText(
  format: Exclude<FileFormat, { readonly kind: 'pkcs12' }>,
  sources: readonly JsonObject[],
  expiresMs: number | undefined,
): RenderedFile['input'] {
  const [fields = {}] = sources;
  switch (format.kind) {
    case 'template':
      return renderTemplate(format, sources);
    case 'variables':
      return renderVariables(format.mappings, sources);
    case 'relays':
      return renderRelays(format, sources);
    case 'text':
      return format.text;
    case 'env':
      return renderEnvFile(fields, format);
    case 'json':
      return `${JSON.stringify(fields, undefined, 2)}\n`;
    case 'pem':
      return `${getField(fields, 'private_key').trim()}\n${getField(fields, getChainName(fields)).trim()}\n`;
    case 'aws-credentials':
      return renderAwsCredentials(fields);
    case 'aws-process':
      return renderAwsProcessOutput(fields, expiresMs);
    case 'field':
      return getField(fields, format.field);
    default:
      return format satisfies never;
  }
}

function renderVariables(mappings: readonly Mapping[], sources: readonly JsonObject[]): string {
  const paths = listPaths(mappings);
  // An agent delivers a service's files under the service's own identity.
  return buildEnvFile(mappings, (path) => sources[paths.indexOf(path)] ?? {}, { untrustedDefinition: undefined });
}

/** relay/relays-file.ts reads `files`. */
function renderRelays(
  { env, generation, rolePaths }: FileFormat & { readonly kind: 'relays' },
  sources: readonly JsonObject[],
): string {
  const entries = sources.map(({ port, password }, index) => [rolePaths[index], { port, password }]);
  const files = entries.length === 0 ? undefined : Object.fromEntries(entries);
  return `${JSON.stringify({ env, files, credentials_generation: generation })}\n`;
}

function renderEnvFile(fields: JsonObject, { prefix, reader }: FileFormat & { readonly kind: 'env' }): string {
  try {
    return formatEnvFile(toVariables(fields, prefix), { reader });
  } catch (error) {
    if (error instanceof NoCommonFormError) throw new FormatError(error.describe("the file's setting reader"));
    if (!(error instanceof ReservedNamesError)) throw error;
    throw new FormatError(`the secret ${error.message}; change the prefix, or use a template`);
  }
}

function renderAwsCredentials(fields: JsonObject): string {
  const names = ['access_key_id', 'secret_access_key', ...(fields['session_token'] ? ['session_token'] : [])];
  const lines = names.map((name) => {
    const value = getField(fields, name);
    // A line break could add a setting such as `credential_process`, which runs a command.
    if (!/^[!-~]+$/.test(value)) throw new Error(`the field "${name}" must have only visible ASCII characters`);
    return `aws_${name} = ${value}\n`;
  });
  return `[default]\n${lines.join('')}`;
}

/** An SDK runs its `credential_process` again shortly before `Expiration`, and never if there is none. */
function renderAwsProcessOutput(fields: JsonObject, expiresMs: number | undefined): string {
  const output = {
    Version: 1,
    AccessKeyId: getField(fields, 'access_key_id'),
    SecretAccessKey: getField(fields, 'secret_access_key'),
    SessionToken: fields['session_token'] ? getField(fields, 'session_token') : undefined,
    Expiration: expiresMs === undefined ? fields['expiration'] : new Date(expiresMs).toISOString(),
  };
  return `${JSON.stringify(output, undefined, 2)}\n`;
}

function renderKeyStore(
  { password, isTrustStore }: FileFormat & { readonly kind: 'pkcs12' },
  fields: JsonObject,
): RenderedFile {
  const chainName = isTrustStore ? 'trust_bundle' : getChainName(fields);
  const chain = getField(fields, chainName);
  const key = isTrustStore ? undefined : getField(fields, 'private_key');
  const encode = (): Uint8Array => {
    const certificates = parseUntrustedCertificates(chain, chainName).map(({ raw }) => raw);
    const pkcs8 =
      key === undefined ? undefined : exportPkcs8(parseUntrustedPrivateKey(key, 'private_key'), 'private_key');
    return encodePkcs12KeyStore({ pkcs8, certificates, password, mac: 'hmac' });
  };
  return { input: JSON.stringify([password, chain, key]), encode };
}

const getChainName = (fields: JsonObject): string => ('chain' in fields ? 'chain' : 'certificate');

function getField(fields: JsonObject, name: string): string {
  const value = Object.hasOwn(fields, name) ? fields[name] : undefined;
  if (value !== undefined && value !== null) return typeof value === 'string' ? value : JSON.stringify(value);
  const names = JSON.stringify(Object.keys(fields).filter((other) => other !== name));
  const list = names.length > fieldListLengthMax ? '' : `; it has ${names}`;
  throw new Error(`the secret has no field ${JSON.stringify(name)}${list}`);
}
