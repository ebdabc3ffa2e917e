import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, integerField, isObject, textField } from '@lockstep/contract/fields';
import { redact } from '@lockstep/contract/redact';
import { secretField } from '@lockstep/contract/secret-fields';
import { checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { type Connection, digestMessage, type SignerPlugin } from './signer-plugin.ts';

/** Maximum length of a key service's own error text in a message. */
const serviceErrorCharsMax = 200;
/** Minimum interval and timeout for renewing the token of a transit config. */
const tokenRenewalIntervalMs = 60_000;
const tokenRenewalTimeoutMs = 1_000;

type Fields = { readonly [name: string]: unknown };

/** Path segments that cannot leave their parent, or add a query. */
const pathPattern = /^\/?(?:\w[\w.-]*(?:\/|$))+$/;

/** Signs with a key of the transit engine in another Lockstep, OpenBao or Vault cluster. */
export const transit: SignerPlugin = {
  configFields: {
    address: textField({ description: 'For transit, the URL of the server', max: 256 }),
    token: secretField(textField({ description: 'For transit, a token that may read the keys and sign with them' })),
    namespace: textField({ description: 'For transit, the namespace of the engine', max: 256 }),
    mount_path: textField({ description: 'For transit, the path of the engine; transit by default', max: 256 }),
    tls_ca_cert_bytes: textField({
      description: 'For transit, the CA certificates to trust, in PEM',
      display: 'multiline',
      max: 16_384,
    }),
  },
  credentialField: 'token',
  keyFields: {
    name: textField({ description: 'For transit, the name of the key', max: 256 }),
    version: integerField({ description: 'For transit, the version of the key', min: 1 }),
    disable_prehashing: booleanField({ description: 'For transit, send whole messages instead of their digests' }),
  },
  validateConfig: ({ settings, credential }) => {
    const { address = '', tls_ca_cert_bytes: ca } = settings;
    if (!/^https?:\/\/[^\s@?#]+$/.test(address) || !URL.canParse(address))
      throw fieldError('address', 'must be a URL such as https://host:8200');
    if (!/^[!-~]+$/.test(credential.revealText()))
      throw fieldError('token', 'is required, and must be printable ASCII without spaces or a final line break');
    for (const field of ['namespace', 'mount_path'])
      if (!pathPattern.test(settings[field] ?? 'none')) throw fieldError(field, 'must be a path such as team/transit');
    if (ca !== undefined) checkTlsCertificates(ca, 'tls_ca_cert_bytes');
  },
  validateKey: ({ name = '', version }) => {
    if (!/^\w[\w.-]*$/.test(name)) throw fieldError('name', 'must be the name of a transit key');
    if (version === undefined) throw fieldError('version', 'is required');
  },
  readPublicKey: async (connection, { name, version = '' }) => {
    const data = await send(connection, `${getMountPath(connection)}/keys/${name}`);
    const refuse = (problem: string): never => {
      throw new LockstepError('failed-precondition', `transit key "${name}" ${problem}`);
    };
    if (data['supports_signing'] !== true || data['derived'] === true)
      return refuse('has the wrong type; it must be a signing key that is not derived');
    if (data['exportable'] === true) return refuse('must not be exportable');
    const { public_key: key } = getObject(getObject(data, 'keys'), version);
    if (typeof key !== 'string') return refuse(`has no version ${version}`);
    if (data['type'] !== 'ed25519') return key;
    return { jwk: { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(key, 'base64').toString('base64url') } };
  },
  sign: async (connection, key, request) => {
    const { keyType, hash, isPss, message } = request;
    const prehashed = hash !== null && key['disable_prehashing'] !== 'true';
    const { signature } = await send(connection, `${getMountPath(connection)}/sign/${key['name']}`, {
      input: Buffer.from(prehashed ? await digestMessage(request) : message).toString('base64'),
      key_version: Number(key['version']),
      ...(hash === null ? {} : { prehashed, hash_algorithm: hash.replace('sha', 'sha2-') }),
      ...(keyType === 'rsa' ? { signature_algorithm: isPss ? 'pss' : 'pkcs1v15', salt_length: 'hash' } : {}),
    });
    await renewToken(connection);
    return Buffer.from(typeof signature === 'string' ? signature.slice(signature.lastIndexOf(':') + 1) : '', 'base64');
  },
};

function getMountPath({ settings }: Connection): string {
  return (settings['mount_path'] ?? 'transit').replace(/^\/|\/$/g, '');
}

/** Keeps a periodic token alive. A failure is ignored, because a token that is not renewable still signs. */
async function renewToken(connection: Connection): Promise<void> {
  const renewals = connection.call.keep('transit-renewals', () => new WeakMap<object, number>());
  if (performance.now() < (renewals.get(connection.credential) ?? 0)) return;
  renewals.set(connection.credential, performance.now() + tokenRenewalIntervalMs);
  await send(connection, 'auth/token/renew-self', {}, tokenRenewalTimeoutMs).catch(() => undefined);
}

/** Sends a read, or a write if there is a body, and returns the response's data. */
async function send(connection: Connection, path: string, body?: object, timeoutMs?: number): Promise<Fields> {
  const { settings, credential, call } = connection;
  const { address = '', namespace, tls_ca_cert_bytes: ca } = settings;
  const token = credential.revealText();
  const response = await call.fetch(`${address.replace(/\/$/, '')}/v1/${path}`, {
    headers: {
      'x-vault-token': token,
      'content-type': 'application/json',
      ...(namespace === undefined ? {} : { 'x-vault-namespace': namespace }),
    },
    ca,
    ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  });
  const parsed: unknown = await response.json().catch(() => undefined);
  const fields = isObject(parsed) ? parsed : {};
  if (response.ok && isObject(parsed)) return getObject(fields, 'data');
  const [error] = [fields['errors']].flat();
  const detail = typeof error === 'string' ? `: ${redact(error, [token]).replaceAll(/\s+/g, ' ').trim()}` : '';
  const isRefusal = [400, 401, 403, 404, 405, 413].includes(response.status);
  throw new LockstepError(
    isRefusal ? 'failed-precondition' : 'unavailable',
    `${address} returned status ${response.status} for ${path}${detail.slice(0, serviceErrorCharsMax)}`,
  );
}

function getObject(parent: Fields, name: string): Fields {
  const value = parent[name];
  return isObject(value) ? value : {};
}
