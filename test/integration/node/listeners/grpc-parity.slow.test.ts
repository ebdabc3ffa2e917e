// Checks every RPC of the RPC table against its HTTP route: fields, authorization, auditing and validation.
import { closeSync, openSync, readFileSync } from 'node:fs';
import { type DescField, type DescMessage, type DescMethod, ScalarType } from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence, MethodOptions_IdempotencyLevel } from '@bufbuild/protobuf/wkt';
import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { decodeInvalidField } from '@lockstep/client/error-code';
import { getServiceDefinition, loadProtos } from '@lockstep/server/listeners/grpc/protos';
import { type RpcRoute, rpcTable } from '@lockstep/server/listeners/grpc/rpc-table';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isRequiredField, listMethods, loadDescriptors } from '../../../support/api-descriptors.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { startGrpcTestNode } from './grpc-node.fixture.ts';

type Fields = { readonly [name: string]: unknown };

interface Rpc {
  readonly name: string;
  readonly method: DescMethod;
  readonly route: RpcRoute;
  /** The path template, including the mount. */
  readonly template: string;
  /** The request fields that fill the path, and those that are sent in the HTTP body or query. */
  readonly pathFields: readonly string[];
  readonly dataFields: readonly DescField[];
}

const descriptors = loadDescriptors();
const protos = loadProtos();
const rpcs = Object.entries(rpcTable).flatMap(([service, routes]) =>
  listMethods(descriptors, service).flatMap((method): readonly Rpc[] => {
    const route = routes[method.name];
    if (route === undefined) return [];
    const template = route.mount === undefined ? route.path : `${route.mount.path}/${route.path}`;
    const pathFields = [...template.matchAll(/\{(\w+)/g)].map(([, name = '']) => name);
    const others = [...pathFields, 'wrap_ttl', 'empty_fields'];
    const dataFields = method.input.fields.filter(({ name }) => !others.includes(name));
    return [{ name: `${method.parent.name}.${method.name}`, method, route, template, pathFields, dataFields }];
  }),
);
const unaryRpcs = rpcs.filter(({ method }) => method.methodKind === 'unary');

let node: TestNode;
let client: Client;
let auditFile: number;
let openApi: { readonly [path: string]: { readonly [verb: string]: OpenApiOperation } };

beforeAll(async () => {
  node = await startGrpcTestNode();
  const credentials = ChannelCredentials.createSsl(readFileSync(node.caFile));
  client = new Client(node.grpc, credentials, { 'grpc.ssl_target_name_override': 'localhost' });
  auditFile = openSync(node.auditFile, 'r');
  openApi = (await node.call('GET', 'sys/internal/specs/openapi')).body['paths'] as typeof openApi;
});
afterAll(async () => {
  client.close();
  closeSync(auditFile);
  await node.close();
});

const isRequired = ({ method }: Rpc, name: string): boolean =>
  method.input.fields.some((field) => field.name === name && isRequiredField(field));
const toHttpName = (field: DescField): string => field.name.replace(/_json$/, '');
const buildPath = ({ template }: Rpc): string =>
  template.replaceAll(/\{\w+(?:=(\w+))?[*?]?\}/g, (_match, mount?: string) => mount ?? 'x');

/** Returns a value for a field, as a protobuf value and as the equivalent JSON of the HTTP API. */
function buildSample(field: DescField): readonly [grpc: unknown, http: unknown] {
  if (field.fieldKind === 'map') return [{ k: 'v' }, { k: 'v' }];
  const [grpc, http] = field.message === undefined ? buildScalarSample(field) : buildMessageSample(field.message);
  return field.fieldKind === 'list' ? [[grpc], [http]] : [grpc, http];
}

function buildScalarSample({ name, scalar }: DescField): readonly [unknown, unknown] {
  if (name.endsWith('_json')) return [Buffer.from('{"k":"v"}'), { k: 'v' }];
  if (scalar === ScalarType.BYTES) return [Buffer.from('hello'), 'aGVsbG8='];
  if (name === 'wrap_ttl') return ['1m', '1m'];
  const value = scalar === ScalarType.STRING ? 'x' : scalar === ScalarType.BOOL ? true : 1;
  return [value, value];
}

function buildMessageSample({ fields: all }: Pick<DescMessage, 'fields'>): readonly [Fields, Fields] {
  // A field and its JSON form exclude each other.
  const fields = all.filter(({ name }) => !all.some((other) => other.name === `${name}_json`));
  return [
    Object.fromEntries(fields.map((field) => [field.name, buildSample(field)[0]])),
    Object.fromEntries(fields.map((field) => [toHttpName(field), buildSample(field)[1]])),
  ];
}

/** Calls an RPC with "x" in each path field except the mount, and returns its error if it fails. */
function callRpc({ method, pathFields }: Rpc, fields: Fields, token: string): Promise<ServiceError | null> {
  const { path, requestSerialize } = getServiceDefinition(protos, method.parent.typeName)[method.name]!;
  const names = Object.fromEntries(pathFields.filter((name) => name !== 'mount').map((name) => [name, 'x']));
  const metadata = new Metadata();
  if (token !== '') metadata.set('x-vault-token', token);
  return new Promise((resolve) => {
    client.makeUnaryRequest(path, requestSerialize, (bytes) => bytes, { ...names, ...fields }, metadata, resolve);
  });
}

async function callRoute(rpc: Rpc, data: Fields, token: string): Promise<number> {
  const { operation, bodyField } = rpc.route;
  if (operation === 'write' || operation === 'patch') {
    const body = bodyField === undefined ? data : (data['data'] as Fields);
    const headers = operation === 'patch' ? { 'content-type': 'application/merge-patch+json' } : {};
    return (await node.call(operation === 'write' ? 'POST' : 'PATCH', buildPath(rpc), { body, token, headers })).status;
  }
  const query = new URLSearchParams(
    Object.entries(data).map(([name, value]): [string, string] => [name, String(value)]),
  );
  if (operation === 'list' || operation === 'scan') query.set(operation, 'true');
  return (
    await node.call(operation === 'delete' ? 'DELETE' : 'GET', `${buildPath(rpc)}?${query.toString()}`, { token })
  ).status;
}

/**
 * Returns the audit lines written since the last call, without the fields that always differ, such as the request ID
 * and transport.
 */
function readAuditLines({ route }: Rpc): readonly unknown[] {
  const lines = readFileSync(auditFile, 'utf8').split('\n').slice(0, -1);
  return lines.flatMap((line) => {
    const { type, auth, request } = JSON.parse(line);
    // The server's derived writes depend on what the earlier call has created.
    if (request?.transport === undefined || request.transport === 'autopilot') return [];
    const { id: _id, transport: _transport, remote_port: port, headers: _headers, data = {}, ...rest } = request;
    // For requests without a body, compare only the field names, because HTTP query values are always strings.
    const hasBody = route.operation === 'write' || route.operation === 'patch';
    // The first of two equal writes creates what the second updates.
    const operation = rest.operation === 'create' ? 'update' : rest.operation;
    return [{ type, auth, ...rest, operation, hasPort: port > 0, data: hasBody ? data : Object.keys(data).toSorted() }];
  });
}

interface OpenApiSchema {
  readonly type?: string;
  readonly required?: readonly string[];
  readonly properties?: { readonly [name: string]: OpenApiSchema };
}
interface OpenApiOperation {
  readonly parameters?: readonly { readonly name: string; readonly schema: OpenApiSchema }[];
  readonly requestBody?: { readonly content: { readonly [type: string]: { readonly schema: OpenApiSchema } } };
}

/** Returns the fields of an RPC's route, from the most specific path of the OpenAPI document that matches. */
function findRouteSchema(rpc: Rpc): OpenApiSchema {
  const verbs = { write: 'post', patch: 'patch', delete: 'delete', read: 'get', list: 'get', scan: 'get' };
  const verb = verbs[rpc.route.operation];
  const target = `/${buildPath(rpc)}`;
  const path = Object.keys(openApi)
    .filter((one) => new RegExp(`^${one.replaceAll(/\{\w+\}/g, '[^/]+')}$`).test(target))
    .filter((one) => openApi[one]?.[verb] !== undefined)
    .toSorted((a, b) => a.split('{').length - b.split('{').length)[0];
  const { parameters = [], requestBody } = openApi[path ?? '']?.[verb] ?? expect.fail(`no route for ${rpc.template}`);
  const [body] = Object.values(requestBody?.content ?? {});
  return body?.schema ?? { properties: Object.fromEntries(parameters.map(({ name, schema }) => [name, schema])) };
}

function getJsonType(field: DescField): string {
  // `alt_names` is a comma-separated string in the proto, as in Vault, but a list in the route. List fields accept both
  // forms.
  if (field.fieldKind === 'list' || field.name === 'alt_names') return 'array';
  if (field.fieldKind !== 'scalar' || field.name.endsWith('_json')) return 'object';
  if (field.scalar === ScalarType.BOOL) return 'boolean';
  return field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES ? 'string' : 'integer';
}

describe('protos and routes', () => {
  test('the RPC table has every service of the API', () => {
    const services = [...descriptors].filter(
      ({ kind, typeName }) => kind === 'service' && typeName.startsWith('lockstep.'),
    );
    expect(Object.keys(rpcTable).toSorted()).toEqual(services.map(({ typeName }) => typeName).toSorted());
  });

  // The OpenAPI document does not list the fields of these two RPCs, because the server handles both outside its route
  // tables.
  const undocumented = ['ClusterService.Join', 'EventService.Subscribe'];

  test.each(rpcs.filter(({ name }) => !undocumented.includes(name)))('$name has the fields of its route', (rpc) => {
    const { properties = {}, required = [] } = findRouteSchema(rpc);
    const fields = rpc.dataFields.filter(({ name }) => name !== rpc.route.bodyField);
    expect(fields.map((field) => `${toHttpName(field)}: ${getJsonType(field)}`)).toEqual(
      fields.map((field) => `${toHttpName(field)}: ${properties[toHttpName(field)]?.type}`),
    );
    const requiredInPath = [...rpc.template.matchAll(/\{(\w+)\*?\}/g)].map(([, name = '']) => name);
    const unmarked = [...requiredInPath, ...required].filter(
      (name) => !isRequired(rpc, name) && !isRequired(rpc, `${name}_json`),
    );
    expect(unmarked).toEqual([]);
  });

  test('only reads and operations that store nothing are marked as free of side effects', () => {
    const isMarked = ({ method }: Rpc): boolean =>
      method.idempotency === MethodOptions_IdempotencyLevel.NO_SIDE_EFFECTS;
    const exceptions = rpcs.filter((rpc) => isMarked(rpc) !== ['read', 'list', 'scan'].includes(rpc.route.operation));
    expect(exceptions.map(({ name }) => name).toSorted()).toEqual([
      ...['ReportImpact', 'ReportPrincipal'].map((name) => `AccessService.${name}`),
      'ContainmentService.GetContainmentStatus',
      // This RPC maps to a read route but has a side effect: it creates a database user.
      'DatabaseService.GetCredentials',
      'LeaseService.LookupLease',
      ...['MintJwtSvid', 'MintX509Svid', 'MintX509Svids'].map((name) => `SpiffeService.${name}`),
      ...['IssueCertificate', 'SignKey'].map((name) => `SshService.${name}`),
      ...['Lookup', 'LookupAccessor'].map((name) => `TokenService.${name}`),
      ...['Decrypt', 'DecryptBatch', 'GenerateDataKey', 'GenerateHmac', 'Rewrap', 'Sign', 'Verify'].map(
        (name) => `TransitService.${name}`,
      ),
      'WrappingService.LookupWrapping',
    ]);
  });
});

describe('authorization and auditing', () => {
  const tokensByRules = new Map<string, string>();

  /**
   * Returns a token with the given policy rules on every path. It is a batch token, so that it survives the test of
   * `RevokeSelf`.
   */
  async function getToken(rules: string): Promise<string> {
    if (!tokensByRules.has(rules)) {
      const name = `parity-${tokensByRules.size}`;
      await node.call('POST', `sys/policies/acl/${name}`, { body: { policy: `path "*" { ${rules} }` } });
      const body = { policies: [name], no_default_policy: true, type: 'batch', ttl: '1h' };
      const { auth } = (await node.call('POST', 'auth/token/create', { body })).body;
      tokensByRules.set(rules, (auth as { client_token: string }).client_token);
    }
    return tokensByRules.get(rules)!;
  }

  /** Sends a request over both transports, checks that they are treated alike, and returns whether it is denied. */
  async function compare(rpc: Rpc, rules: string, [message, data]: readonly [Fields, Fields]): Promise<boolean> {
    const token = await getToken(rules);
    readAuditLines(rpc);
    const http = { isDenied: (await callRoute(rpc, data, token)) === 403, audit: readAuditLines(rpc) };
    const error = await callRpc(rpc, message, token);
    expect({ isDenied: error?.code === status.PERMISSION_DENIED, audit: readAuditLines(rpc) }, rules).toEqual(http);
    if (http.isDenied) expect(http.audit).not.toEqual([]);
    return http.isDenied;
  }

  const capabilities = '"create", "read", "update", "patch", "delete", "list", "scan"';
  const withSudo = `capabilities = [${capabilities}, "sudo"]`;

  test.each(unaryRpcs)('$name is treated like its route', async (rpc) => {
    const sample = buildMessageSample({ fields: [...rpc.dataFields] });
    const isProtected = await compare(rpc, 'capabilities = ["deny"]', sample);
    await compare(rpc, `capabilities = [${capabilities}]`, sample);
    // Do not call `Seal` with sudo, because it would seal the node.
    if (rpc.name === 'SysService.Seal') return;
    await compare(rpc, withSudo, sample);
    if (!isProtected || rpc.dataFields.length === 0 || rpc.route.bodyField !== undefined) return;
    // Also test fields that are sent with their default values. protobufjs encodes these, whereas other libraries omit
    // them.
    const implicit = rpc.dataFields.filter(
      ({ fieldKind, presence }) => fieldKind === 'scalar' && presence === FeatureSet_FieldPresence.IMPLICIT,
    );
    const zeros: Fields = { string: '', object: '', integer: 0, boolean: false };
    const defaults = Object.fromEntries(implicit.map((field) => [field.name, zeros[getJsonType(field)]]));
    const denyAll = `${withSudo} denied_parameters = { "*" = [] }`;
    const requireOne = `${withSudo} required_parameters = ["${toHttpName(implicit[0] ?? rpc.dataFields[0]!)}"]`;
    const isDenied = [
      await compare(rpc, denyAll, sample),
      await compare(rpc, denyAll, [defaults, {}]),
      await compare(rpc, requireOne, [defaults, {}]),
    ];
    if (rpc.route.operation === 'write') expect(isDenied).toEqual([true, false, true]);
  });

  test('EventService.Subscribe is denied and audited like its route', async () => {
    const rpc = rpcs.find(({ name }) => name === 'EventService.Subscribe')!;
    expect(await compare(rpc, 'capabilities = ["list"]', [{ path: 'secret' }, { path: 'secret' }])).toBe(true);
  });

  test('an optional field counts as sent even with its default value, and so does an entry of empty_fields', async () => {
    const rpc = rpcs.find(({ name }) => name === 'AppRoleService.PutRole')!;
    const rules = `${withSudo} denied_parameters = { "bind_secret_id" = [], "token_policies" = [] }`;
    expect(await compare(rpc, rules, [{ bind_secret_id: false }, { bind_secret_id: false }])).toBe(true);
    expect(await compare(rpc, rules, [{ empty_fields: ['token_policies'] }, { token_policies: [] }])).toBe(true);
  });
});

describe('invalid input', () => {
  beforeAll(async () => {
    // Create the roles, because their routes would otherwise report a missing role before validating the other fields.
    await node.call('POST', 'auth/approle/role/x', { body: {} });
    await node.call('POST', 'pki/roles/x', { body: {} });
    await node.call('POST', 'ssh/roles/x', { body: { key_type: 'ca', allow_user_certificates: true } });
  });

  /**
   * Calls an RPC with the root token. Returns the gRPC status and the invalid field named in the error's
   * google.rpc.BadRequest details.
   */
  async function findViolation(rpc: Rpc, fields: Fields): Promise<string> {
    const error = await callRpc(rpc, fields, node.rootToken);
    const [details] = error?.metadata.get('grpc-status-details-bin') ?? [];
    return `${status[error?.code ?? status.OK]} ${Buffer.isBuffer(details) ? decodeInvalidField(details) : ''}`;
  }
  const getRpc = (name: string): Rpc => rpcs.find((rpc) => rpc.name === name)!;

  test.each(unaryRpcs.filter(({ pathFields }) => pathFields.length > 0))(
    '$name rejects path injection',
    async (rpc) => {
      for (const field of rpc.pathFields) {
        const values = [
          '../../sys/seal',
          'a/%2e%2e',
          'a\n',
          ...(rpc.template.includes(`{${field}}`) ? ['a/b', ''] : []),
        ];
        const violations = await Promise.all(values.map((value) => findViolation(rpc, { [field]: value })));
        expect(violations).toEqual(values.map(() => `INVALID_ARGUMENT ${field}`));
      }
    },
  );

  test.each([
    ['KvService.Delete', { mount: 'sys/mounts' }, 'mount'],
    ['TransitService.Encrypt', { mount: 'secret/data' }, 'mount'],
    ['KvService.Get', { mount: 'secret/metadata' }, 'mount'],
    ['DatabaseService.DeleteRole', { mount: 'pki' }, 'mount'],
    ['AppRoleService.DeleteRole', { mount: 'jwt' }, 'mount'],
    ['MountService.EnableEngine', { path: 'pki/tune', type: 'pki' }, 'path'],
    ['AppRoleService.PutRole', { empty_fields: ['token_ttl'] }, 'empty_fields'],
    ['AppRoleService.PutRole', { empty_fields: ['token_policies'], token_policies: ['a'] }, 'empty_fields'],
    ['TokenService.Create', { wrap_ttl: '0' }, 'wrap_ttl'],
    ['KvService.Put', { data_json: Buffer.from('[]') }, 'data_json'],
  ])('%s rejects %o', async (name, fields, field) => {
    expect(await findViolation(getRpc(name), fields)).toBe(`INVALID_ARGUMENT ${field}`);
  });

  describe('values that a role or key rejects', () => {
    const pki = { role: 'web', common_name: 'a.example.com' };
    const ssh = { role: 'ops', valid_principals: 'ops' };
    const key = { name: 'k' };
    const input = Buffer.from('a');
    let csr: string;

    beforeAll(async () => {
      const write = async (path: string, body: Fields = {}): Promise<Fields> => {
        const response = await node.call('POST', path, { body });
        expect(response.status, path).toBeLessThan(300);
        return response.body['data'] as Fields;
      };
      await write('pki/root/generate/internal', { common_name: 'root', key_type: 'ec', ttl: '10h' });
      const names = { allowed_domains: 'example.com', allow_subdomains: true, allow_ip_sans: false };
      await write('pki/roles/web', { ...names, key_type: 'ec' });
      await write('pki/roles/rsa', names);
      const request = await write('pki/intermediate/generate/internal', { common_name: 'b.test', key_type: 'ec' });
      csr = String(request['csr']);
      await write('ssh/config/ca', { key_type: 'ed25519' });
      await write('ssh/roles/ops', { key_type: 'ca', allow_user_certificates: true, allowed_users: 'ops' });
      await write('transit/keys/k');
      await write('transit/keys/derived', { derived: true });
      await write('transit/keys/ec', { type: 'ecdsa-p256' });
    });

    test.each<[string, Fields, string]>([
      ['PkiService.IssueCertificate', { ...pki, role: 'none' }, 'role'],
      ['PkiService.IssueCertificate', { role: 'web' }, 'common_name'],
      ['PkiService.IssueCertificate', { ...pki, common_name: 'a.test' }, 'common_name'],
      ['PkiService.IssueCertificate', { ...pki, alt_names: 'a.test' }, 'alt_names'],
      ['PkiService.IssueCertificate', { ...pki, ip_sans: ['127.0.0.1'] }, 'ip_sans'],
      ['PkiService.IssueCertificate', { ...pki, ip_sans: ['x'] }, 'ip_sans'],
      ['PkiService.IssueCertificate', { ...pki, uri_sans: ['spiffe://a/b'] }, 'uri_sans'],
      ['PkiService.IssueCertificate', { ...pki, ttl: '20h' }, 'ttl'],
      ['PkiService.IssueCertificate', { ...pki, not_after: '2001-01-01T00:00:00Z' }, 'not_after'],
      ['PkiService.IssueCertificate', { ...pki, not_after: '2999-01-01T00:00:00Z' }, 'not_after'],
      ['PkiService.SignCertificate', { ...pki, csr: 'x' }, 'csr'],
      ['PkiService.RevokeCertificate', { serial_number: '01' }, 'serial_number'],
      ['SshService.IssueCertificate', { ...ssh, valid_principals: 'root' }, 'valid_principals'],
      ['SshService.IssueCertificate', { ...ssh, extensions: { 'permit-pty': '' } }, 'extensions'],
      ['SshService.SignKey', { ...ssh, public_key: 'ssh-ed25519 AAAA' }, 'public_key'],
      ['TransitService.Encrypt', { name: 'derived', plaintext: input }, 'context'],
      ['TransitService.Encrypt', { ...key, plaintext: input, key_version: 9 }, 'key_version'],
      ['TransitService.Decrypt', { name: 'none', ciphertext: 'x' }, 'name'],
      ['TransitService.Decrypt', { ...key, ciphertext: 'x' }, 'ciphertext'],
      ['TransitService.Decrypt', { ...key, ciphertext: 'vault:v1:!' }, 'ciphertext'],
      ['TransitService.Decrypt', { ...key, ciphertext: 'vault:v9:AAAA' }, 'ciphertext'],
      ['TransitService.Decrypt', { ...key, ciphertext: `vault:v1:${'A'.repeat(64)}` }, 'ciphertext'],
      ['TransitService.Sign', { name: 'ec', input, hash_algorithm: 'md5' }, 'hash_algorithm'],
      ['TransitService.Verify', { name: 'ec', input, signature: 'vault:v1:!' }, 'signature'],
      ['TransitService.Verify', { ...key, input, hmac: 'x' }, 'hmac'],
      ['TransitService.GenerateHmac', { ...key, input, algorithm: 'md5' }, 'algorithm'],
      ['TransitService.GenerateDataKey', { ...key, bits: 7 }, 'bits'],
      ['TransitService.CreateKey', { name: 'new', type: 'des' }, 'type'],
      ['PolicyService.PutPolicy', { policy: 'path {' }, 'policy'],
      ['PolicyService.PutPolicy', { name: 'root', policy: '#' }, 'name'],
      ['MountService.EnableEngine', { type: 'none' }, 'type'],
    ])('%s rejects %o', async (name, fields, field) => {
      expect(await findViolation(getRpc(name), fields)).toBe(`INVALID_ARGUMENT ${field}`);
    });

    test.each(['web', 'rsa'])('names csr if the role %s rejects its name or key', async (role) => {
      const fields = { ...pki, role, csr };
      expect(await findViolation(getRpc('PkiService.SignCertificate'), fields)).toBe('INVALID_ARGUMENT csr');
    });
  });

  // Skip `Join`, because a node that is already a cluster member refuses it without validating its fields.
  const validated = unaryRpcs.filter(({ name }) => name !== 'ClusterService.Join');
  const listRequired = (rpc: Rpc): readonly DescField[] =>
    rpc.method.input.fields.filter(({ name }) => isRequired(rpc, name) && !rpc.pathFields.includes(name));

  test.each(validated)('$name names an invalid field', async (rpc) => {
    const [required] = buildMessageSample({ fields: [...listRequired(rpc)] });
    const strings = rpc.dataFields.filter(
      ({ scalar, fieldKind }) => scalar === ScalarType.STRING && fieldKind !== 'map',
    );
    const violations = await Promise.all(
      strings.map(({ name, fieldKind }) =>
        findViolation(rpc, { ...required, [name]: fieldKind === 'list' ? ['\0'] : '\0' }),
      ),
    );
    expect(violations).toEqual(strings.map(({ name }) => `INVALID_ARGUMENT ${name}`));
  });

  test.each(validated.filter((rpc) => listRequired(rpc).length > 0))('$name names a missing field', async (rpc) => {
    const required = listRequired(rpc);
    const [sample] = buildMessageSample({ fields: [...required] });
    const violations = await Promise.all(
      required.map(({ name }) => findViolation(rpc, { ...sample, [name]: undefined })),
    );
    expect(violations).toEqual(required.map(({ name }) => `INVALID_ARGUMENT ${name}`));
  });
});
