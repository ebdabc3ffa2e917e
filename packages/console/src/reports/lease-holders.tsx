import type { JSX } from 'preact';
import { searchLeases } from '../api/leases.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { formatNames } from '../components/count.ts';

/** The largest page that the server returns. */
const leasesPerPrefixMax = 1_000;

/** Sentence that names the holders of the leases whose IDs start with one of `prefixes`. */
export function LeaseHolders({ prefixes }: { readonly prefixes: readonly string[] }): JSX.Element | null {
  const { request, permissions } = useSession();
  const maySearch = permissions.can('sys/leases/search', 'read');
  const [query] = useQuery(prefixes.join(), (signal) => {
    const page = { after: undefined, limit: leasesPerPrefixMax, signal };
    return Promise.all(maySearch ? prefixes.map((prefix) => searchLeases(request, { prefix, search: '' }, page)) : []);
  });
  if (prefixes.length === 0) return null;
  if (!maySearch) return <> Your policies do not allow searching its leases.</>;
  if (query.kind === 'loading') return <> Looking up its leases …</>;
  if (query.kind === 'failed') return <> Its leases are unknown: {query.error.message}</>;
  const names = new Set(query.value.flatMap(({ items }) => items.map(({ holder }) => holder.name || 'unknown')));
  if (names.size === 0) return <> No lease that you may see was found.</>;
  const isPartial = query.value.some(({ nextAfter }) => nextAfter !== undefined);
  return (
    <>
      {' '}
      Its leases are held by <bdi>{formatNames([...names])}</bdi>.{isPartial ? ' Not all of them were searched.' : ''}
    </>
  );
}
