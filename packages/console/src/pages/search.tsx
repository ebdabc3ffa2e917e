import type { JSX } from 'preact';
import {
  findSecrets,
  listSpellings,
  matchesMax,
  normalizeSearchText,
  type SearchRequest,
  type SearchResult,
} from '../api/find-secrets.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { formatCount } from '../components/count.ts';
import { EmptyState, NoItems } from '../components/notices.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { SearchedPaths } from '../components/searched-paths.tsx';
import { buildLink, type HashRoute } from '../router.ts';

/** Renders `#/find?q=TEXT`. With `&mount=PATH&folder=FOLDER/`, it searches only there. */
export function SearchPage({ query }: HashRoute): JSX.Element {
  const text = normalizeSearchText(query.get('q') ?? '');
  const mount = query.get('mount');
  if (text === '')
    return (
      <>
        <h1>Find a secret</h1>
        <p class="muted">Enter part of a path or custom metadata.</p>
      </>
    );
  return <Search text={text} scope={mount === null ? undefined : { mount, folder: query.get('folder') ?? '' }} />;
}

function Search({ text, scope }: SearchRequest): JSX.Element {
  const session = useSession();
  const [query] = useQuery(JSON.stringify([text, scope]), (signal) => findSecrets(session, { text, scope }, signal));
  return (
    <>
      <h1>
        “{text}”{scope === undefined ? '' : ` in ${scope.mount}/${scope.folder}`}
      </h1>
      <SearchedPaths paths={text.includes('/') ? listSpellings(session.mounts, text) : []} />
      <QueryResult query={query} resource="the matches">
        {(result) => <Matches {...result} text={text} />}
      </QueryResult>
    </>
  );
}

function Matches({
  found,
  isTruncated,
  nameOnlyCount,
  unlisted,
  hasAllMounts,
  text,
}: SearchResult & { readonly text: string }): JSX.Element {
  const isComplete = nameOnlyCount === 0 && unlisted.length === 0 && hasAllMounts;
  return (
    <>
      <p class="muted" role="status">
        {isTruncated ? `More than ${matchesMax} found. Refine the search to see the others.` : `${found.length} found`}
      </p>
      {unlisted.length === 0 ? null : (
        <p class="muted">
          You may not list <code>{unlisted[0]}</code>
          {unlisted.length > 1 ? ` and ${unlisted.length - 1} more` : ''}, so the search there covers only the paths
          that your policies name.
        </p>
      )}
      {hasAllMounts ? null : <p class="muted">Only the mounts that you may use were searched.</p>}
      {nameOnlyCount === 0 ? null : (
        <p class="muted">The custom metadata of {formatCount(nameOnlyCount, 'secret')} was not searched.</p>
      )}
      {found.length > 0 ? null : isComplete ? (
        <NoItems noun="matching secrets" reason="none">
          <p>The search covers names and custom metadata, but not values.</p>
        </NoItems>
      ) : (
        <EmptyState title="No match in what you may search" />
      )}
      <ul class="rows">
        {found.map(({ mount, name, matchedMetadata, isConfirmed }) => (
          <li key={`${mount}/${name}`}>
            <a class="row" href={buildLink('secrets', [mount, ...name.split('/')])}>
              <span class="name">
                {mount}/<HighlightedMatch text={name} searchText={text} />
              </span>
              <span class="about">{isConfirmed ? matchedMetadata : 'named by your policies, and may not exist'}</span>
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}

function HighlightedMatch({ text, searchText }: { readonly text: string; readonly searchText: string }): JSX.Element {
  const index = text.toLowerCase().indexOf(searchText.toLowerCase());
  if (index < 0) return <>{text}</>;
  return (
    <>
      {text.slice(0, index)}
      <mark>{text.slice(index, index + searchText.length)}</mark>
      {text.slice(index + searchText.length)}
    </>
  );
}
