// Checks that every route declares how it normalizes its path parameters, for example by lowercasing. Otherwise the ACL
// check and the handler could see different names.
import { randomBytes } from 'node:crypto';
import { identity } from '@lockstep/auth/identity/engine';
import { createTokenEngine } from '@lockstep/auth/token/engine';
import type { Engine, EngineRoute } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseFields, textField } from '@lockstep/contract/fields';
import { LogIndex } from '@lockstep/contract/ids';
import { tryEngine } from '@lockstep/contract/try-engine';
import { auditEngine } from '@lockstep/engine-system/audit/engine';
import { cubbyhole } from '@lockstep/engine-system/cubbyhole/engine';
import { createSystemEngine } from '@lockstep/engine-system/engine';
import { toolsEngine } from '@lockstep/engine-transit/tools-engine';
import { policyEngine } from '@lockstep/policy/engine';
import { expect, test } from 'vitest';
import * as registered from '../../engines.ts';

const tokens = createTokenEngine({} as Parameters<typeof createTokenEngine>[0]);
const builtIn = [identity, tokens, auditEngine, cubbyhole, createSystemEngine([]), toolsEngine, policyEngine];
const engines = [...Object.values(registered), ...builtIn];

/** Spellings that differ from the first in case, whitespace, Unicode compatibility form or separators. */
const spellings = ['c0ffee', 'C0FFEE', 'c0ffee ', 'c0\ufb00ee', 'c0-ff-ee', 'c0:ff:ee'];

function listParameters({ path }: EngineRoute): readonly string[] {
  return path.match(/(?<=:)\w+/g) ?? [];
}

/** Runs a route on an empty mount. Returns the facts that it produced and the storage keys that it accessed. */
async function trace(engine: Engine, route: EngineRoute, parameter: object): Promise<readonly string[]> {
  const seen: string[] = [];
  const traced = <State extends object>(state: State): State =>
    new Proxy(state, {
      get:
        (target, method) =>
        (...values: readonly unknown[]) => {
          seen.push(JSON.stringify(values[0]));
          return Reflect.apply(Reflect.get(target, method) as () => unknown, target, values);
        },
    });
  const trial = tryEngine(engine, { random: randomBytes });
  const call = trial.call({ state: traced(trial.state.readable) });
  const required = Object.keys(route.fields).filter((name) => route.fields[name]?.isRequired === true);
  const others = Object.fromEntries([...required, ...listParameters(route)].map((name) => [name, 'x']));
  try {
    const { values } = parseFields(route.fields, others, { ...parameter });
    route.exists?.(call, values as never);
    const { facts = [] } = await route.handle(call, values as never);
    seen.push(...facts.map((fact) => Buffer.from(fact).toString()));
    const at = { index: LogIndex(1), timeMs: call.now, factVersion: call.factVersion };
    trial.state.transact(1, (state) => facts.map((fact) => engine.apply(traced(state), fact, at)));
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
  }
  await trial.close();
  return seen.filter((text) => spellings.some((spelling) => text.includes(spelling)));
}

/**
 * Finds spellings of a path parameter that a handler treats as the same object but the ACL treats as different names.
 */
async function findUndeclaredFolding(engine: Engine): Promise<readonly string[]> {
  const found = new Set<string>();
  for (const route of engine.routes.filter(({ isPublic }) => !isPublic))
    for (const name of listParameters(route)) {
      const owners = new Map<string, string>();
      for (const spelling of spellings) {
        const canonical = route.fields[name]?.canonical?.(spelling) ?? spelling;
        for (const key of await trace(engine, route, { [name]: spelling })) {
          if ((owners.get(key) ?? canonical) !== canonical) found.add(`${route.operation} ${route.path}`);
          owners.set(key, canonical);
        }
      }
    }
  return [...found];
}

test.each(engines)('$kind declares every path parameter that it folds', async (engine) => {
  expect(await findUndeclaredFolding(engine)).toEqual([]);
});

test('detects folding in handlers and in apply when the declaration is removed', async () => {
  const username = textField({ description: 'An undeclared name' });
  const routes = registered.userpass.routes.map((route) => ({ ...route, fields: { ...route.fields, username } }));
  expect(await findUndeclaredFolding({ ...registered.userpass, routes })).toEqual(
    expect.arrayContaining(['write users/:username', 'delete users/:username']),
  );
});

test('every field that is documented as another name declares its alias', () => {
  const undeclared = engines
    .flatMap(({ routes }) => routes.flatMap(({ fields }) => Object.entries(fields)))
    .filter(([, { description }]) => /\bold(er)? name|deprecated: use|the same, (in the path|by)/i.test(description))
    .filter(([, { aliasOf }]) => aliasOf === undefined);
  expect([...new Set(undeclared.map(([name]) => name))]).toEqual([]);
});
