// The paths of the scripted plugin. scripted-plugin.fixture.ts describes them.
import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { GrpcMethod } from '../go-plugin/messages.ts';
import type { ScriptReply, ScriptStep } from './script.fixture.ts';
import {
  aliasMessage,
  type AuthMessage,
  authMessage,
  errorTypes,
  type HandleRequestReply,
  type LeaseOptionsMessage,
  type RequestMessage,
  type ResponseMessage,
} from '../wire/backend-messages.ts';
import { toNanoseconds } from '../wire/encode-request.ts';
import * as host from '../wire/host-messages.ts';

export interface Context {
  readonly folder: string;
  readonly call: <Q, R>(method: GrpcMethod<Q, R>, request: Q) => Promise<R>;
}

interface Body {
  readonly ttl?: number | string;
  readonly max_ttl?: number | string;
  readonly renewable?: boolean;
  readonly password?: string;
  readonly policies?: readonly string[];
  readonly groups?: readonly string[];
  readonly steps?: readonly ScriptStep[];
  readonly reply?: ScriptReply;
  readonly wrap_ttl?: number;
}

const pollMs = 10;
const nothing: HandleRequestReply = { response: undefined, error: undefined };

/** Records that the plugin has reached a point, waits while the test holds it, and throws if the test asks for that. */
export async function reach(folder: string, point: string): Promise<void> {
  appendFileSync(join(folder, 'events'), `${JSON.stringify({ point, pid: process.pid })}\n`);
  while (existsSync(join(folder, `hold-${point}`))) await pause(pollMs);
  if (existsSync(join(folder, `fail-${point}`))) throw new Error(`failed at ${point}`);
}

/** Returns a reply, or its bytes. */
export async function handleRequest(
  context: Context,
  request: RequestMessage,
): Promise<HandleRequestReply | Uint8Array> {
  const { operation, path } = request;
  const body: Body = JSON.parse(request.data);
  const [, first, name = ''] = /^([^/]*)\/?(.*)$/s.exec(path) ?? [];
  try {
    if (operation === 'help') return respond({ help: `Help for "${path}"`, openapi });
    if (operation === 'rollback') return await rollBack(context);
    if (operation === 'renew' || operation === 'revoke') return await changeLease(context, request);
    if (first === 'login' && operation === 'update') await reach(context.folder, 'login');
    if (first === 'login') return logIn(operation, name, body);
    if (operation === 'alias-lookahead' || operation === 'resolve-role')
      return fail(errorTypes.unsupportedOperation, 'unsupported operation');
    if (first === 'data') return await accessData(context, request);
    if (first === 'creds') return await createUser(context, name, body);
    if (first === 'script') return await runScript(context, body);
    if (first === 'echo' || first === 'sudo') return respond({ ...request, data: body, pid: process.pid });
    return fail(errorTypes.unsupportedPath, 'unsupported path');
  } catch (error) {
    return fail(0, error instanceof Error ? error.message : String(error));
  }
}

const password = { type: 'string', 'x-vault-displayAttrs': { sensitive: true } };
const loginBody = { content: { 'application/json': { schema: { type: 'object', properties: { password } } } } };
const nameParameter = { name: 'name', in: 'path', required: true, schema: { type: 'string' } };
const responses = { 200: { description: 'OK' } };
const openapi = {
  openapi: '3.0.2',
  info: { title: 'HashiCorp Vault API' },
  paths: {
    '/creds/{name}': { parameters: [nameParameter], get: { summary: 'Create a user.', responses } },
    '/login/{name}': {
      parameters: [nameParameter],
      'x-vault-unauthenticated': true,
      post: { summary: 'Log in.', requestBody: loginBody, responses },
    },
  },
};

function respond(data: unknown, fields: Partial<ResponseMessage> = {}): HandleRequestReply {
  const defaults = { secret: undefined, auth: undefined, redirect: '', warnings: [], wrap: undefined, headers: [] };
  return { response: { ...defaults, data: JSON.stringify(data), ...fields }, error: undefined };
}

function fail(type: number, text: string, status = 0): HandleRequestReply {
  return { response: undefined, error: { type, text, status: BigInt(status) } };
}

function buildLease({ ttl = 0, max_ttl: maxTtl = 0, renewable = true }: Body): LeaseOptionsMessage {
  // A Go plugin sends the zero time, which is before the Unix epoch.
  const issueTime = { seconds: -62_135_596_800n, nanos: 0 };
  const ttls = { ttl: toNanoseconds(Number(ttl)), maxTtl: toNanoseconds(Number(maxTtl)) };
  return { ...ttls, isRenewable: renewable, increment: 0n, issueTime };
}

function buildWrap({ wrap_ttl: ttl }: Body): ResponseMessage['wrap'] {
  return ttl === undefined ? undefined : { ttl: toNanoseconds(ttl) };
}

const put = (context: Context, key: string, value: string): Promise<unknown> =>
  context.call(host.putMethod, { entry: { key, value: Buffer.from(value) } });

async function get(context: Context, key: string): Promise<string | undefined> {
  const { entry } = await context.call(host.getMethod, { key });
  return entry && Buffer.from(entry.value).toString();
}

async function accessData(context: Context, { operation, path, data }: RequestMessage): Promise<HandleRequestReply> {
  if (operation === 'list') return respond(await context.call(host.listMethod, { prefix: path }));
  if (operation === 'read') {
    const stored = await get(context, path);
    return stored === undefined ? nothing : respond(null, { data: stored });
  }
  await (operation === 'delete' ? context.call(host.deleteMethod, { key: path }) : put(context, path, data));
  return nothing;
}

async function createUser(context: Context, role: string, body: Body): Promise<HandleRequestReply> {
  const id = randomUUID();
  const username = `${role}-${id}`;
  await put(context, `wal/${id}`, username);
  await reach(context.folder, 'wal-written');
  writeFileSync(join(context.folder, 'users', username), '');
  await reach(context.folder, 'user-created');
  await context.call(host.deleteMethod, { key: `wal/${id}` });
  await reach(context.folder, 'wal-deleted');
  const internalData = JSON.stringify({ secret_type: 'user', username });
  const secret = { lease: buildLease(body), internalData, leaseId: '' };
  return respond({ username, password: `password-of-${id}` }, { secret });
}

async function rollBack(context: Context): Promise<HandleRequestReply> {
  for (const id of (await context.call(host.listMethod, { prefix: 'wal/' })).keys) {
    const username = await get(context, `wal/${id}`);
    if (username !== undefined) rmSync(join(context.folder, 'users', username), { force: true });
    await context.call(host.deleteMethod, { key: `wal/${id}` });
  }
  await reach(context.folder, 'rollback');
  return nothing;
}

async function changeLease(
  { folder }: Context,
  { operation, secret, auth }: RequestMessage,
): Promise<HandleRequestReply> {
  await reach(folder, operation);
  if (operation === 'renew') return respond(null, { secret, auth });
  const { username = 'nobody' }: { username?: string } = JSON.parse(secret?.internalData ?? '');
  rmSync(join(folder, 'users', username), { force: true });
  return nothing;
}

function logIn(operation: string, name: string, body: Body): HandleRequestReply {
  if (operation === 'resolve-role') return fail(errorTypes.unsupportedOperation, 'unsupported operation');
  if (operation === 'alias-lookahead')
    return respond(null, { auth: { ...authMessage.initial, alias: { ...aliasMessage.initial, name } } });
  if (body.password === 'correct') return respond(null, { auth: buildAuth(name, body), wrap: buildWrap(body) });
  if (body.password?.includes(' ') === true) return respond({ error: `cannot parse ${body.password}` });
  return { ...respond({ error: 'invalid username or password' }), error: fail(0, 'invalid credentials').error };
}

function buildAuth(name: string, body: Body): AuthMessage {
  return {
    ...authMessage.initial,
    lease: buildLease(body),
    internalData: JSON.stringify({ username: name }),
    displayName: name,
    policies: body.policies ?? [],
    metadata: [{ key: 'username', value: name }],
    alias: { ...aliasMessage.initial, name },
    groupAliases: (body.groups ?? []).map((group) => ({ ...aliasMessage.initial, name: group })),
  };
}

async function runScript(context: Context, body: Body): Promise<HandleRequestReply | Uint8Array> {
  const { steps = [], reply } = body;
  const results: unknown[] = [];
  for (const step of steps)
    results.push((await runStep(context, step).catch((error: Error) => ({ error: error.message }))) ?? null);
  if (reply === undefined) return respond({ results });
  if (reply.hex !== undefined) return Buffer.from(reply.hex, 'hex');
  const error = reply.error && fail(reply.error.type, reply.error.text, reply.error.status).error;
  if (error !== undefined && reply.data === undefined) return { response: undefined, error };
  const { response } = respond(null, {
    data: (reply.data ?? 'null').repeat(reply.repeat ?? 1),
    headers: Object.entries(reply.headers ?? {}).map(([key, value]) => ({ key, value: { values: [value] } })),
    secret: reply.secret && { lease: buildLease(body), internalData: JSON.stringify(reply.secret), leaseId: '' },
    warnings: reply.warnings ?? [],
    wrap: buildWrap(body),
    auth: reply.policies && buildAuth('script', { ...body, policies: reply.policies }),
  });
  return { response, error };
}

async function runStep(context: Context, step: ScriptStep): Promise<unknown> {
  switch (step.do) {
    case 'get':
      return await get(context, step.key);
    case 'put':
      await put(context, step.key, step.value.repeat(step.repeat ?? 1));
      return;
    case 'delete':
      await context.call(host.deleteMethod, step);
      return;
    case 'list':
      return (await context.call(host.listMethod, { prefix: step.key })).keys;
    case 'entity':
      return (await context.call(host.entityMethod, step)).entity;
    case 'groups':
      return (await context.call(host.groupsMethod, step)).groups;
    case 'password':
      return (await context.call(host.passwordMethod, step)).password;
    case 'ttls': {
      const replies = [await context.call(host.defaultTtlMethod, {}), await context.call(host.maxTtlMethod, {})];
      return replies.map(({ ttl }) => Number(ttl / 1_000_000_000n));
    }
    case 'flood': {
      const value = 'x'.repeat(step.bytes);
      const puts = Array.from({ length: step.count }, (_, index) => put(context, `flood/${index}`, value));
      const failed = (await Promise.allSettled(puts)).filter(({ status }) => status === 'rejected').length;
      return { stored: step.count - failed, failed };
    }
    case 'point':
      return await reach(context.folder, step.key);
    case 'crash':
      writeSync(2, `panic: ${step.key ?? 'scripted'}\n`);
      return process.exit(2);
    case 'hang':
      return await new Promise(() => {});
    case 'spin':
      return Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    default:
      return step satisfies never;
  }
}
