import * as engines from '@lockstep/server/engines';
import { expect, test } from 'vitest';
import { destructiveRoutes } from './destructive-routes.ts';

const formatRoute = ({ operation, path }: { readonly operation: string; readonly path: string }): string =>
  `${operation} ${path.replace(/:\w+/, ':name')}`;

const secretsEngines = Object.values(engines).filter((engine) => engine.class === 'secret');

/** Deletions that can be undone, or that remove only settings or a credential that its holder can obtain again. */
const harmlessDeletions =
  /^delete ((cel\/)?roles?|delegations|eab|federation|trust[-_]bundle|data)\/|zeroaddress|soft-delete/;

test.each(secretsEngines)('declares each destructive deletion of $kind, and only routes that exist', (engine) => {
  const declared = (destructiveRoutes[engine.kind] ?? []).map(formatRoute);
  const routes = engine.routes.filter(({ isPathHint }) => !isPathHint).map(formatRoute);
  expect(routes).toEqual(expect.arrayContaining(declared));
  const deletions = routes.filter((route) => route.startsWith('delete ') && !harmlessDeletions.test(route));
  expect(declared).toEqual(expect.arrayContaining(deletions));
});
