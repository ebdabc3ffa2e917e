import type { BuiltInAction, BuiltInRouteMembers } from './built-in.ts';
import {
  type Call,
  createRouteFactory,
  type Decision,
  defineEngine,
  type Engine,
  type EngineSpec,
  type Route,
  type RouteDefinition,
} from './engine.ts';
import { assertionPrefix } from './errors.ts';
import type { Fields, FieldValues } from './fields.ts';
import { type RouteFactory, withShorthands } from './inventory.ts';

/** The result of a built-in route's handler. */
export interface BuiltInDecision<Fact> extends Decision<Fact> {
  readonly builtIn?: BuiltInAction;
}

interface BuiltInRouteDefinition<Fact, S extends Fields>
  extends RouteDefinition<Fact, S>,
    BuiltInRouteMembers<FieldValues<S>> {
  readonly handle: (call: Call, fields: FieldValues<S>) => BuiltInDecision<Fact> | Promise<BuiltInDecision<Fact>>;
}

type DefineRoute<Fact> = <S extends Fields>(definition: BuiltInRouteDefinition<Fact, S>) => Route<Fact>;

/**
 * Like {@link createRouteFactory}, for routes that use {@link BuiltInRouteMembers} or return a {@link BuiltInAction}.
 */
export function createBuiltInRouteFactory<Fact>(): RouteFactory<DefineRoute<Fact>> {
  const route = createRouteFactory<Fact>();
  return withShorthands<DefineRoute<Fact>>((exposes) => ({ findSubject, isNamespaced = false, ...definition }) => ({
    ...route({ exposes, ...definition }),
    findSubject,
    isNamespaced,
    isBuiltIn: true,
  }));
}

/** Sets {@link BuiltInRouteMembers.isNamespaced} on each route. */
export function allowInNamespaces<Fact>(routes: readonly Route<Fact>[]): readonly Route<Fact>[] {
  return routes.map((route) => ({ ...route, isNamespaced: true }));
}

/** Defines routes for a built-in mount whose own engine applies their facts. */
export function defineRoutes<Fact>(spec: Omit<EngineSpec<Fact>, 'apply'>): Engine {
  const apply = (): never => {
    throw new Error(`${assertionPrefix}the routes of "${spec.kind}" apply no facts`);
  };
  return defineEngine({ ...spec, apply });
}

/** The `facts` of routes that record none. */
export const noFacts: EngineSpec<never>['facts'] = { encode: refuseFact, decode: refuseFact };

function refuseFact(): never {
  throw new Error(`${assertionPrefix}these routes record no facts`);
}
