import { useSecretLink } from '../router.ts';
import { normalizeNamespace } from './namespace-path.ts';

/** The link of `lockstep console`. */
export interface Handover {
  /** The namespace of the token. */
  readonly namespace: string;
  /** The start of the token that wraps the session's token. It works once. */
  readonly tokenStart: string;
  /** The rest of that token. A link that the command has opened itself lacks it, and the user enters it. */
  readonly code: string | undefined;
}

/** Moves the token of `#/handover/START/CODE` from the URL into memory. The returned function discards it. */
export function useHandover(): readonly [Handover | undefined, () => void] {
  return useSecretLink('handover', ({ parts, query }) => ({
    namespace: normalizeNamespace(query.get('namespace') ?? ''),
    tokenStart: parts[0] ?? '',
    code: parts[1],
  }));
}
