import type { NamespaceView } from '@lockstep/contract/namespace-view';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type NamespaceAccess, namespaceAccessCodec } from './facts.generated.ts';
import { namespaceAccessKey } from './keys.ts';

const builtInAccess: NamespaceAccess = { allowedAddresses: ['0.0.0.0/0', '::/0'], deniedAddresses: [], plugins: [] };

const parseAccess = memoizeParser(namespaceAccessCodec.decode);

/**
 * Returns the addresses and plugins that a namespace may use: its own settings, or else those of its nearest ancestor.
 * The root namespace's settings are the default for the others, and do not restrict the root namespace.
 */
export function resolveAccess(
  state: Pick<ReadableState, 'get'>,
  { id, ancestors }: Pick<NamespaceView, 'id' | 'ancestors'>,
): NamespaceAccess {
  for (const candidate of [...ancestors, id].toReversed()) {
    const stored = state.get(namespaceAccessKey(candidate));
    if (stored !== undefined) return parseAccess(stored);
  }
  return builtInAccess;
}
