// Renders the table in docs/reference/public-routes.md from the routes' declarations.
import type { Route } from '@lockstep/contract/engine';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import type { RuntimeFeatures } from '@lockstep/server/request/runtime-features';
import type { NodeAccess } from '@lockstep/server/request/node-route';

type Routes = readonly Pick<Route<unknown>, 'operation' | 'path'>[];

/** The row of each access rule that can admit a client without a token. */
const nodeLabels: { readonly [access in NodeAccess]: string | undefined } = {
  public: 'node-local, not audited',
  metrics: 'with the metrics token, not audited',
  'generate-root': 'if the listener allows it; reads are not audited',
  'break-glass': 'with a proof file in the data directory',
  'data-directory': 'with a proof file in the data directory',
  token: undefined,
  sudo: undefined,
};

export function renderPublicRoutes({ mounts, nodeRoutes }: RuntimeFeatures): string {
  const local = [...Map.groupBy(nodeRoutes.routes, ({ access }) => nodeLabels[access])].flatMap(([label, routes]) =>
    label === undefined ? [] : renderRow(`\`sys/\` (${label})`, routes),
  );
  const mountable = registeredEngines.map((engine) => ({
    path: `${engine.class === 'auth' ? 'auth/' : ''}${engine.kind}/`,
    engine,
  }));
  const mounted = [...Map.groupBy([...mounts, ...mountable], ({ path }) => path)].flatMap(([path, group]) =>
    renderRow(
      `\`${path}\``,
      group.flatMap(({ engine }) => engine.routes.filter(({ isPublic }) => isPublic)),
    ),
  );
  return ['| mount | routes |', '|---|---|', ...local, ...mounted.toSorted()].join('\n');
}

function renderRow(label: string, routes: Routes): readonly string[] {
  const lists = [...Map.groupBy(routes, ({ operation }) => operation)].map(([operation, group]) => {
    const paths = new Set(group.map(({ path }) => path.replace(/^.+\/acme\//, 'acme/')));
    return `**${operation}** \`${[...paths].toSorted().join('`, `')}\``;
  });
  return lists.length === 0 ? [] : [`| ${label} | ${lists.toSorted().join('; ')} |`];
}
