import type { Operation, Route } from './engine.ts';

/** The parts of a route that select it for a request. */
export type RoutePattern = Pick<Route<unknown>, 'operation' | 'path'>;

/** A matched route and the values of its path parameters. */
export interface RouteMatch<R> {
  readonly route: R;
  readonly parameters: { readonly [name: string]: string };
}

/** The result of a route lookup. `other-operations` means that the path exists but does not support the operation. */
export type RouteLookup<R> =
  | { readonly kind: 'found'; readonly match: RouteMatch<R> }
  | { readonly kind: 'other-operations' }
  | { readonly kind: 'none' };

interface CompiledRoute<R> {
  readonly route: R;
  readonly segments: readonly string[];
  readonly takesRest: boolean;
}

/** Matches request paths to routes. The route with the most literal segments wins, then the one declared first. */
export class RouteTable<R extends RoutePattern> {
  /** The routes, in the order of their declaration. */
  readonly routes: readonly R[];
  readonly #compiled: readonly CompiledRoute<R>[];

  constructor(routes: readonly R[]) {
    const literalCount = (route: R): number => route.path.split('/').filter((s) => !s.startsWith(':')).length;
    this.routes = routes;
    this.#compiled = routes
      .map((route) => ({
        route,
        segments: route.path === '' ? [] : route.path.split('/'),
        takesRest: route.path.endsWith('*'),
      }))
      .sort((a, b) => literalCount(b.route) - literalCount(a.route));
  }

  /**
   * Finds the route for a request.
   *
   * @param path - Decoded and validated path, relative to the mount and without a leading slash.
   */
  find(operation: Operation, path: string): RouteLookup<R> {
    const segments = path === '' ? [] : path.replace(/\/$/, '').split('/');
    let pathExists = false;
    for (const compiled of this.#compiled) {
      const parameters = match(compiled, segments);
      if (parameters === undefined) continue;
      if (compiled.route.operation === operation)
        return { kind: 'found', match: { route: compiled.route, parameters } };
      pathExists = true;
    }
    return { kind: pathExists ? 'other-operations' : 'none' };
  }
}

function match(compiled: CompiledRoute<unknown>, segments: readonly string[]): { [name: string]: string } | undefined {
  const { segments: pattern, takesRest } = compiled;
  if (takesRest ? segments.length < pattern.length - 1 : segments.length !== pattern.length) return undefined;
  const parameters: { [name: string]: string } = {};
  for (let i = 0; i < pattern.length; i++) {
    const want = pattern[i] ?? '';
    const rest = takesRest && i === pattern.length - 1;
    const got = rest ? segments.slice(i).join('/') : (segments[i] ?? '');
    if (want.startsWith(':')) parameters[rest ? want.slice(1, -1) : want.slice(1)] = got;
    else if (want !== got) return undefined;
  }
  return parameters;
}
