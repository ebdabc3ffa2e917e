import { type DocumentedMount, type DocumentedRoute, toPathTemplate } from './openapi.ts';

/** Formats a path's operations and fields for `bao path-help`. */
export function formatPathHelp(mountPath: string, routes: readonly DocumentedRoute[]): string {
  const [first] = routes;
  if (first === undefined) return '';
  const fields = new Map(routes.flatMap((route) => Object.entries(route.fields)));
  const parameters = [...fields]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(
      ([name, field]) =>
        `    ${name} (${field.type})${field.isRequired ? ', required' : ''}\n        ${field.description}`,
    );
  return [
    `Path:  ${toPathTemplate(mountPath, first).slice(1)}`,
    '',
    ...routes.map((route) => `${route.operation.padEnd(8)}${route.summary}${route.needsSudo ? ' (needs sudo)' : ''}`),
    ...(parameters.length > 0 ? ['', '## PARAMETERS', '', parameters.join('\n\n')] : []),
  ].join('\n');
}

/** Formats a mount's description and paths for `bao path-help`. */
export function formatMountHelp({ path, engine }: DocumentedMount): string {
  const paths = Map.groupBy(engine.routes, (route) => route.path);
  return [
    '## DESCRIPTION',
    '',
    engine.description,
    '',
    '## PATHS',
    '',
    ...[...paths]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([route, operations]) => {
        const lines = operations.map(({ operation, summary }) => `        ${operation.padEnd(8)}${summary}\n`);
        return `    ${toPathTemplate(path, { path: route }).slice(1)}\n${lines.join('')}`;
      }),
  ].join('\n');
}
