// The kinds of fact that this process has applied, and the writing routes that it has served with success.
import { subscribe } from 'node:diagnostics_channel';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Engine } from '@lockstep/contract/engine';
import type { RoutePattern } from '@lockstep/contract/route-table';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { nodeRoutes } from '@lockstep/server/node/routes/node-routes';
import { findNodeRoute } from '@lockstep/server/request/node-route';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { getContext } from './cluster.ts';
import { loadModule } from './load-folder.ts';
import type { World } from './world.ts';

type Decode = (fact: Uint8Array) => { readonly type: string };

/** Whether each kind of fact was reached, by `CODEC: TYPE`. */
export const reachedFacts = new Map<string, boolean>();
/** Whether each writing route was reached, by `ENGINE: OPERATION PATH`. */
export const reachedRoutes = new Map<string, boolean>();

const codecNames = new Map<Decode, string>();
for (const file of globSync(join(repositoryRoot, 'packages/*/src/**/facts.generated.ts'))) {
  const [, name, table = ''] = /const (\w+)Facts: .*createFactCodec\(\{([^}]+)/.exec(readFileSync(file, 'utf8')) ?? [];
  if (name === undefined) continue;
  codecNames.set(loadModule(file)[`${name}Facts`].decode, name);
  for (const [, type] of table.matchAll(/(\w+): \[/g)) reachedFacts.set(`${name}: ${type}`, false);
}

// platform/patches.ts publishes to both channels.
subscribe('simulation.fact', (message) => {
  const [decode, fact] = message as [Decode, Uint8Array];
  reachedFacts.set(`${codecNames.get(decode)}: ${decode(fact).type}`, true);
});
subscribe('simulation.route', (message) => {
  const { engine, route } = message as { engine: Engine; route: RoutePattern };
  noteRoute(getEngineName(engine), route, true);
});

/** Lists the routes of a cluster that has started, and observes those that bypass the pipeline. */
export function watchRoutes({ cluster, events }: World): void {
  const builtIn = getContext(cluster.running[0])?.runtime.features.mounts ?? [];
  for (const engine of [...registeredEngines, ...builtIn.map((mount) => mount.engine)])
    for (const route of engine.routes) if (route.isPathHint !== true) noteRoute(getEngineName(engine), route, false);
  for (const route of nodeRoutes.routes) noteRoute('node', route, false);
  events.on('response', (request, { ok }) => {
    const found = findNodeRoute(nodeRoutes, request);
    if (found.kind === 'found') noteRoute('node', found.match.route, ok);
  });
}

const getEngineName = (engine: Engine): string => (engine.class === 'auth' ? `auth/${engine.kind}` : engine.kind);

function noteRoute(engine: string, { operation, path }: RoutePattern, isReached: boolean): void {
  const name = `${engine}: ${operation} ${path}`;
  if (['write', 'patch', 'delete'].includes(operation)) reachedRoutes.set(name, reachedRoutes.get(name) || isReached);
}

export function listUnreached(reached: ReadonlyMap<string, boolean>): readonly string[] {
  return [...reached.keys()].filter((name) => reached.get(name) === false).toSorted();
}

/** Returns the share that was reached, and a line for each engine with the rest. */
export function formatCoverage(noun: string, reached: ReadonlyMap<string, boolean>): string {
  const unreached = listUnreached(reached).map((name) => name.split(': '));
  const count = reached.size - unreached.length;
  const lines = [...Map.groupBy(unreached, ([engine]) => engine)].map(
    ([engine, names]) => `\n  ${engine}: ${names.map(([, name]) => name).join(', ')}`,
  );
  const share = Math.floor((100 * count) / reached.size);
  return `reached ${count} of ${reached.size} ${noun} (${share}%); not reached:${lines.join('')}`;
}
