import { isDeepStrictEqual } from 'node:util';
import { isObject } from '@lockstep/contract/fields';
import type { Fields } from '../differential/scenario.ts';
import type { ProbedServer } from '../route-probes/probed-server.ts';
import type { Field } from '../route-probes/routes.ts';
import type { Resource } from './resources.ts';
import { chooseTypicalValue, listVariants } from './values.ts';

export interface Pair {
  /** Lockstep and its reference. */
  readonly servers: readonly [ProbedServer, ProbedServer];
  readonly referenceName: string;
}

/** The result of a write, and of the read that follows it. */
interface Observation {
  /** The status and message, if the server refused the write. */
  readonly error: string | undefined;
  readonly stored: Fields;
}
type Observations = readonly [ours: Observation, theirs: Observation];

/** Fields that every write changes. */
const volatileFields = /_time$|^(?:last_|modif)/;
const uuidPattern = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g;

/** Writes each field of a resource to both servers. Describes the differences, and names the fields that it skips. */
export async function compareResource(
  pair: Pair,
  resource: Resource,
): Promise<{ readonly fieldCount: number; readonly skipped: readonly string[]; readonly found: readonly string[] }> {
  const reset = async (): Promise<Observations> => {
    await Promise.all(pair.servers.map(async (server) => await server.reset()));
    return await writeToBoth(pair, resource, resource.body);
  };
  let initial = await reset();
  const error = initial[0].error ?? initial[1].error;
  if (error !== undefined) return { fieldCount: 0, skipped: [`any field (${error})`], found: [] };
  const skipped: string[] = [];
  const found: string[] = [];
  for (const field of resource.fields) {
    const result = await compareField(pair, resource, field);
    if (typeof result === 'string') skipped.push(`${field.name} (${result})`);
    else found.push(...result);
    // Writing the old value back is much faster than a reset, and usually suffices.
    const old = initial[1].stored[field.name] ?? initial[0].stored[field.name];
    const restored = await writeToBoth(pair, resource, { [field.name]: old, ...resource.body });
    if (!isDeepStrictEqual(restored, initial)) initial = await reset();
  }
  return { fieldCount: resource.fields.length - skipped.length, skipped, found };
}

/** Returns the differences, or the reason why the field cannot be compared. */
async function compareField(pair: Pair, resource: Resource, field: Field): Promise<readonly string[] | string> {
  const getPrimaryName = ({ name, schema }: Field): unknown => schema['x-alias-of'] ?? name;
  const aliases = resource.route.fields.filter((other) => getPrimaryName(other) === getPrimaryName(field));
  const others = Object.entries(resource.body).filter(([name]) => aliases.every((alias) => alias.name !== name));
  const write = async (value: unknown, target = resource): Promise<Observations> =>
    await writeToBoth(pair, target, { ...Object.fromEntries(others), [field.name]: value });
  const typical = chooseTypicalValue(resource, field);
  const first = await write(typical);
  if (first[0].error !== undefined && first[1].error !== undefined) return first[0].error;
  const shown = [field.name, String(getPrimaryName(field))].findLast(
    (name) => name in first[first[1].error === undefined ? 1 : 0].stored,
  );
  if (shown === undefined) return first[1].error ?? 'not returned';
  const describe = (action: string, value: unknown, observed: Observations): readonly string[] => {
    const [ours, theirs] = observed.map(({ error, stored }) => error ?? formatValue(stored[shown]));
    if (ours === theirs || observed.every(({ error }) => error !== undefined)) return [];
    return [`${field.name} ${action} ${JSON.stringify(value)}: Lockstep ${ours}; ${pair.referenceName} ${theirs}`];
  };
  const found = [...describe('set', typical, first)];
  if (first.some(({ error }) => error !== undefined)) return found;
  let last = first;
  const { empty, others: spellings } = listVariants(field, typical);
  for (const value of [...empty, ...spellings]) {
    if (empty.includes(value) && !isDeepStrictEqual(last, first)) await write(typical);
    const observed = await write(value);
    found.push(...describe('set', value, observed));
    if (observed.some(({ error }) => error === undefined)) last = observed;
  }
  const { newPath } = resource;
  if (newPath === undefined || resource.method === 'PATCH') return found;
  const created = await write(null, { ...resource, path: newPath, readPath: newPath });
  await Promise.all(pair.servers.map(async (server) => await server.send('DELETE', newPath)));
  return [...found, ...describe('create', null, created)];
}

async function writeToBoth({ servers }: Pair, resource: Resource, body: Fields): Promise<Observations> {
  const [ours, theirs] = await Promise.all([
    writeAndRead(servers[0], resource, body),
    // Go closes the connection if a handler panics.
    writeAndRead(servers[1], resource, body).catch(() => ({ error: 'closes the connection', stored: {} })),
  ]);
  // This one refusal has Vault's status, so that Terraform retries it.
  if (/^refuses with 5(?!00 ACME feature requires local cluster)/.test(ours.error ?? ''))
    throw new Error(`${resource.method} ${resource.path} ${JSON.stringify(body)}: Lockstep ${ours.error}`);
  return [ours, theirs];
}

async function writeAndRead(server: ProbedServer, resource: Resource, body: Fields): Promise<Observation> {
  if (resource.isImmutable) await server.send('DELETE', resource.path);
  const written = await server.send(resource.method, resource.path, body);
  if (written.status >= 300) {
    const message = String(written.body['errors']).replaceAll(/\s+/g, ' ').slice(0, 100);
    return { error: `refuses with ${written.status} ${message}`, stored: {} };
  }
  const { text, status } = await server.send('GET', resource.readPath);
  const response: unknown =
    status === 200 ? JSON.parse(server.nameVariables(text).replaceAll(uuidPattern, 'UUID')) : {};
  const data = isObject(response) && isObject(response['data']) ? response['data'] : {};
  const stored = Object.entries({
    ...data,
    ...(isObject(data['connection_details']) ? data['connection_details'] : {}),
  });
  return {
    error: undefined,
    stored: Object.fromEntries(stored.filter(([name]) => !volatileFields.test(name))),
  };
}

/** Formats a value with sorted keys. Go returns an empty list or map as null or not, depending on how it was built. */
function formatValue(value: unknown): string {
  if (value === undefined) return 'absent';
  if (typeof value !== 'object') return JSON.stringify(value);
  if (value === null || Object.keys(value).length === 0) return 'empty';
  return JSON.stringify(Array.isArray(value) ? value : Object.fromEntries(Object.entries(value).toSorted(byKey)));
}

const byKey = ([a]: [string, unknown], [b]: [string, unknown]): number => a.localeCompare(b);
