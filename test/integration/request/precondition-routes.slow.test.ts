// Every path that can be read and written must support conditional writes, or be listed here with the reason.
import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { mountEveryEngine } from '../../support/mount-types.fixture.ts';
import { describeOutcome, ifState, onlyCreate, readState, wantState } from '../../support/preconditions.fixture.ts';
import type { TestClient } from '../../support/test-client.ts';
import { startExternalServices } from '../api/cluster-file/external-services.fixture.ts';
import {
  changePaths,
  createObjects,
  type StoredObject,
  statelessPaths,
  untestedPaths,
} from './precondition-objects.fixture.ts';

type Fields = StoredObject['body'];

interface Operations {
  readonly get?: { readonly parameters?: readonly { readonly name: string; readonly required?: boolean }[] };
  readonly post?: { readonly requestBody?: { readonly content: Record<string, { readonly schema: Fields }> } };
}

test('a conditional write works at every path that can be read and written', async () => {
  const services = await startExternalServices();
  const node = await startTestNode({ settings: services.settings });
  onTestFinished(() => node.close());
  const root = node.client;
  await mountEveryEngine(node);
  const routes = await listEditableRoutes(root);
  const problems: string[] = [];

  const objects = await createObjects(node, services, async (path, body) => {
    // Settings with defaults always exist.
    if ((await root.status('GET', path)) < 300) {
      await root.write(path, body);
      return;
    }
    const outcomes = await sendTwice(root, path, body, onlyCreate);
    if (!isDeepStrictEqual(outcomes, ['412 exists', 'ok'])) problems.push(`create ${path}: ${outcomes.join(', ')}`);
  });
  const templates = [...routes.keys()];
  const covered = new Set(objects.map(({ path }) => findTemplate(templates, path)));
  const excused = [...statelessPaths, ...Object.keys(untestedPaths)];
  expect.soft(templates.filter((one) => !covered.has(one) && !excused.includes(one)).join(' ')).toBe('');
  expect.soft(excused.filter((one) => !routes.has(one) || covered.has(one))).toEqual([]);

  // No other object's creation, no login and no second that passes makes a token stale.
  const tokens = await Promise.all(objects.map(({ path }) => readState(root, path)));
  const siblings = objects.flatMap(({ sibling }) => sibling ?? []);
  const absentTokens = new Map<string, string>();
  for (const path of siblings) absentTokens.set(path, await readState(root, path));
  for (const { sibling, body } of objects) {
    const outcome = sibling === undefined ? 'ok' : describeOutcome(await root.call('POST', sibling, { body }));
    if (outcome !== 'ok') problems.push(`create ${sibling}: ${outcome}`);
  }
  await root.with({ token: '' }).write('auth/userpass/login/a', { password: 'a' });
  const startMs = Date.now();
  await expect.poll(() => Date.now() - startMs, { timeout: 2_000 }).toBeGreaterThan(1_000);
  for (const [index, { path }] of objects.entries()) {
    const headers = ifState(tokens[index] ?? '');
    const outcome = describeOutcome(await root.call('POST', 'cubbyhole/probe', { headers, body: { path } }));
    if (outcome !== 'ok') problems.push(`unchanged ${path}: ${outcome}`);
  }

  for (const object of objects) {
    const outcomes = await changeTwice(root, object, routes.get(findTemplate(templates, object.path) ?? '') ?? {});
    if (!isDeepStrictEqual(outcomes, ['412 stale', 'ok']))
      problems.push(`change ${object.path}: ${outcomes.join(', ')}`);
  }

  await root.write('transit/keys/b/config', { deletion_allowed: true });
  for (const path of siblings.toReversed()) {
    const remove = async (token: string): Promise<string> =>
      describeOutcome(await root.call('DELETE', path, { headers: ifState(token) }));
    const outcomes = [await remove(absentTokens.get(path) ?? ''), await remove(await readState(root, path))];
    if (!isDeepStrictEqual(outcomes, ['412 stale', 'ok'])) problems.push(`delete ${path}: ${outcomes.join(', ')}`);
  }

  for (const template of statelessPaths) {
    const { headers } = await root.call('GET', template.replaceAll(/\{\w+\}/g, 'absent'), { headers: wantState });
    if (headers['x-lockstep-state'] !== undefined) problems.push(`${template} has a state token`);
  }
  expect(problems.join('\n')).toBe('');
}, 120_000);

/** Returns the schemas of the written fields, by the template of each path that also has a read. */
async function listEditableRoutes(root: TestClient): Promise<ReadonlyMap<string, Fields>> {
  const { body } = await root.call('GET', 'sys/internal/specs/openapi');
  const routes = Object.entries<Operations>(Object(body['paths'])).flatMap(([path, { get, post }]) => {
    const isList = get?.parameters?.some(({ name, required }) => name === 'list' && required === true) === true;
    if (get === undefined || post === undefined || isList) return [];
    return [[path.slice(1), Object(post.requestBody?.content['application/json']?.schema['properties'])] as const];
  });
  return new Map(routes);
}

/** Returns the longest matching template, not counting its parameters. */
function findTemplate(templates: readonly string[], path: string): string | undefined {
  const countLiterals = (template: string): number => template.replaceAll(/\{\w+\}/g, '').length;
  return templates
    .filter((template) => new RegExp(`^${template.replaceAll(/\{\w+\}/g, '.+')}$`).test(path))
    .toSorted((a, b) => countLiterals(b) - countLiterals(a))[0];
}

async function sendTwice(
  root: TestClient,
  path: string,
  body: Fields,
  headers: Record<string, string>,
): Promise<readonly string[]> {
  const responses = await Promise.all([1, 2].map(() => root.call('POST', path, { headers, body })));
  return responses.map(describeOutcome).toSorted();
}

/** Tries fields until one changes the object. Returns the outcomes of that change, sent twice with the same token. */
async function changeTwice(
  root: TestClient,
  { path, body, change }: StoredObject,
  schemas: Fields,
): Promise<readonly string[]> {
  const read = async (): Promise<unknown> => (await root.call('GET', path)).body['data'];
  for (const candidate of change === undefined ? listChanges(schemas) : [change]) {
    const before = await read();
    const outcomes = await sendTwice(
      root,
      changePaths[path] ?? path,
      { ...body, ...candidate },
      ifState(await readState(root, path)),
    );
    if (change !== undefined || !isDeepStrictEqual(await read(), before)) return outcomes;
  }
  return ['no field changes it; give it a `change`'];
}

function listChanges(schemas: Fields): readonly Fields[] {
  const list = (pattern: RegExp, value: unknown): readonly Fields[] =>
    Object.entries(schemas)
      .filter(([name, schema]) => pattern.test(`${name} ${String(Object(schema).type)}`))
      .map(([name]) => ({ [name]: value }));
  return [
    ...list(/^description /, 'changed'),
    ...list(/policies /, ['changed']),
    ...list(/(ttl|period|timeout|interval) /, 7_000),
    ...list(/ integer$/, 7),
    ...list(/ boolean$/, true),
    ...list(/ boolean$/, false),
    ...list(/metadata object$/, { a: 'changed' }),
  ];
}
