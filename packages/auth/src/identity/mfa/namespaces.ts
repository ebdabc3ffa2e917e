import type { MfaConfig, MfaMethod } from '../facts.generated.ts';

/** The MFA methods and enforcements of one namespace. */
export interface NamespaceMfaConfig extends MfaConfig {
  readonly namespaceId: string;
  /** Path with a trailing slash, or empty for the root namespace. */
  readonly namespacePath: string;
}

/** The configuration of a request's namespace, followed by those of its ancestors. All of them apply to a login. */
export type MfaConfigChain = readonly [NamespaceMfaConfig, ...NamespaceMfaConfig[]];

/** An MFA method and the namespace that defines it. */
export type NamespacedMfaMethod = MfaMethod & Pick<NamespaceMfaConfig, 'namespaceId' | 'namespacePath'>;

/** Lists the methods of the given namespaces. */
export function listMfaMethods(configs: readonly NamespaceMfaConfig[]): readonly NamespacedMfaMethod[] {
  return configs.flatMap(({ methods, namespaceId, namespacePath }) =>
    methods.map((method) => ({ ...method, namespaceId, namespacePath })),
  );
}

/** Finds a method by ID. An ancestor's method takes precedence, so that a namespace cannot shadow it. */
export function findMfaMethod(configs: readonly NamespaceMfaConfig[], id: string): NamespacedMfaMethod | undefined {
  return listMfaMethods(configs).findLast((method) => method.id === id);
}
