import { useSecretLink } from '../router.ts';
import { normalizeNamespace } from './namespace-path.ts';

/** The link of `lockstep console`. */
export interface Handover {
  /** The namespace of the token. */
  readonly namespace: string;
  /** Wraps the session's token. It works once. */
  readonly wrappingToken: string;
}

/** Moves the token of `#/handover/TOKEN` from the URL into memory. The returned function discards it. */
export function useHandover(): readonly [Handover | undefined, () => void] {
  return useSecretLink('handover', ({ parts, query }) => ({
    namespace: normalizeNamespace(query.get('namespace') ?? ''),
    wrappingToken: parts[0] ?? '',
  }));
}
