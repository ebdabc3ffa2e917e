import type { Operation, Route } from './engine.ts';

/** The parts of a route that select it for a request, and that relate it to other routes. */
export type RoutePattern = Pick<Route<unknown>, 'operation' | 'path' | 'aliasOf' | 'restrictedBy'>;

/** A matched route and the values of its path parameters. */
export interface RouteMatch<R> {
  readonly route: R;
  readonly parameters: { readonly [name: string]: string };
  /** The other path patterns whose `deny` rules and constraints bind the route. See `Route.aliasOf`. */
  readonly equivalentPatterns: readonly string[];
}

/** The result of a route lookup. `other-operations` means that the path exists but does not support the operation. */
export type RouteLookup<R> =
  | { readonly kind: 'found'; readonly match: RouteMatch<R> }
  | { readonly kind: 'other-operations' }
  | { readonly kind: 'none' };

interface CompiledRoute<R> {
  readonly route: R;
  readonly segments: readonly string[];
  readonly literalCount: number;
  /** Position of the parameter that matches several segments, or -1. */
  readonly restIndex: number;
  readonly equivalentPatterns: readonly string[];
}

/**
 * Matches request paths to routes. The path alone selects the matching patterns with the most literal segments, so an
 * unsupported operation never reaches a broader pattern. Among those, the route declared first wins.
 */
export class RouteTable<R extends RoutePattern> {
  /** The routes, in the order of their declaration. */
  readonly routes: readonly R[];
  /** The routes that can match a path, by its first segment. Those with the most literal segments come first. */
  readonly #byFirstSegment = new Map<string, readonly CompiledRoute<R>[]>();
  /** The routes that start with a parameter, and so can match any other first segment. */
  readonly #startingWithParameter: readonly CompiledRoute<R>[];

  constructor(routes: readonly R[]) {
    this.routes = routes;
    const aliases = Map.groupBy(routes, ({ path, aliasOf }) => aliasOf ?? path);
    const withAliases = (path: string): readonly string[] => [
      path,
      ...(aliases.get(path) ?? []).map((one) => one.path),
    ];
    const compiled = routes
      .map((route) => {
        const segments = route.path === '' ? [] : route.path.split('/');
        const related = [route.aliasOf ?? route.path, ...(route.restrictedBy ?? [])].flatMap(withAliases);
        return {
          route,
          segments,
          literalCount: segments.filter((segment) => !segment.startsWith(':')).length,
          restIndex: segments.findIndex((segment) => segment.endsWith('*')),
          equivalentPatterns: [...new Set(related)].filter((path) => path !== route.path),
        };
      })
      .sort((a, b) => b.literalCount - a.literalCount);
    const listCandidates = (first?: string): readonly CompiledRoute<R>[] =>
      compiled.filter(({ route, segments }) => route.path.startsWith(':') || (segments[0] ?? '') === first);
    this.#startingWithParameter = listCandidates();
    for (const first of new Set(compiled.map(({ segments }) => segments[0] ?? '')))
      this.#byFirstSegment.set(first, listCandidates(first));
  }

  /**
   * Finds the route for a request.
   *
   * @param path - Decoded and validated path, relative to the mount and without a leading slash.
   */
  find(operation: Operation, path: string): RouteLookup<R> {
    const segments = path === '' ? [] : path.replace(/\/$/, '').split('/');
    let matchedLiteralCount = -1;
    const candidates = this.#byFirstSegment.get(segments[0] ?? '') ?? this.#startingWithParameter;
    for (const compiled of candidates) {
      if (compiled.literalCount < matchedLiteralCount) break;
      const parameters = match(compiled, segments);
      if (parameters === undefined) continue;
      const { route, equivalentPatterns } = compiled;
      if (route.operation === operation) return { kind: 'found', match: { route, parameters, equivalentPatterns } };
      matchedLiteralCount = compiled.literalCount;
    }
    return { kind: matchedLiteralCount < 0 ? 'none' : 'other-operations' };
  }
}

/** Reports whether a route's path pattern can match a folder or a path below it. */
export function mayMatchBelow(pattern: string, folder: string): boolean {
  const parts = pattern.split('/');
  const restIndex = parts.findIndex((part) => part.endsWith('*'));
  const segments = folder.split('/').filter((segment) => segment !== '');
  return segments.every(
    (segment, at) => (restIndex >= 0 && at >= restIndex) || parts[at] === segment || parts[at]?.startsWith(':'),
  );
}

function match(
  { segments: pattern, restIndex }: CompiledRoute<unknown>,
  segments: readonly string[],
): { [name: string]: string } | undefined {
  const extra = segments.length - pattern.length;
  // Only a final `:name*` may be empty.
  if (restIndex < 0 ? extra !== 0 : extra < (restIndex === pattern.length - 1 ? -1 : 0)) return undefined;
  const parameters: { [name: string]: string } = {};
  for (let i = 0; i < pattern.length; i++) {
    const want = pattern[i] ?? '';
    const got = segments[i > restIndex ? i + extra : i] ?? '';
    if (i === restIndex) parameters[want.slice(1, -1)] = segments.slice(i, i + extra + 1).join('/');
    else if (want.startsWith(':')) parameters[want.slice(1)] = got;
    else if (want !== got) return undefined;
  }
  return parameters;
}
