import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { findSecrets, listSpellings, type SearchProgress } from '../api/find-secrets.ts';
import { useSession } from '../api/session.ts';
import { toApiError } from '../api/use-query.ts';
import { EmptyState, ErrorMessage } from '../components/notices.tsx';
import { buildLink, type HashRoute } from '../router.ts';
import { SearchedPaths } from '../components/searched-paths.tsx';

const visibleResultsMax = 200;

interface Progress extends SearchProgress {
  readonly isDone: boolean;
  readonly errorMessage: string;
}

const initialProgress: Progress = { found: [], scanned: 0, unlisted: [], isDone: false, errorMessage: '' };

/** Renders `#/find?q=…`, showing matches as the search progresses. */
export function SearchPage({ query }: HashRoute): JSX.Element {
  const session = useSession();
  const searchText = query.get('q') ?? '';
  const { found, scanned: looked, unlisted, isDone, errorMessage } = useSearch(searchText);
  return (
    <>
      <h1>{searchText === '' ? 'Find a secret' : `“${searchText}”`}</h1>
      <p class="muted" role="status">
        {searchText === ''
          ? 'Enter part of a path or custom metadata.'
          : isDone
            ? `${found.length.toLocaleString()} found${looked === 0 ? '' : ` among ${looked.toLocaleString()} secrets that you can list`}`
            : `Searched ${looked.toLocaleString()} secrets …`}
      </p>
      <SearchedPaths paths={searchText.includes('/') ? listSpellings(session.mounts, searchText) : []} />
      {unlisted.length === 0 ? null : (
        <p class="muted">
          You may not list <code>{unlisted[0]}</code>
          {unlisted.length > 1 ? ` and ${unlisted.length - 1} more` : ''}, so only a complete name is found there.
        </p>
      )}
      <ErrorMessage text={errorMessage} />
      {isDone && found.length === 0 ? (
        <EmptyState title="No matching secrets">
          <p>The search covers names and custom metadata, but not values.</p>
        </EmptyState>
      ) : null}
      <ul class="rows">
        {found.slice(0, visibleResultsMax).map(({ mount, name, matchedMetadata }) => (
          <li key={`${mount}/${name}`}>
            <a class="row" href={buildLink('secrets', [mount, ...name.split('/')])}>
              <span class="name">
                {mount}/<HighlightedMatch text={name} searchText={searchText} />
              </span>
              <span class="about">{matchedMetadata}</span>
            </a>
          </li>
        ))}
      </ul>
      {found.length > visibleResultsMax ? (
        <p class="muted">The first {visibleResultsMax} are shown. Refine the search to see others.</p>
      ) : null}
    </>
  );
}

function useSearch(searchText: string): Progress {
  const session = useSession();
  const [progress, setProgress] = useState<Progress>(initialProgress);
  useEffect(() => {
    if (searchText === '') return undefined;
    const controller = new AbortController();
    setProgress(initialProgress);
    findSecrets(session, searchText, {
      signal: controller.signal,
      onProgress: (current) => setProgress({ ...initialProgress, ...current }),
    }).then(
      () => setProgress((current) => ({ ...current, isDone: true })),
      (error: unknown) =>
        controller.signal.aborted ||
        setProgress((current) => ({ ...current, isDone: true, errorMessage: toApiError(error).message })),
    );
    return () => controller.abort();
  }, [searchText]);
  return progress;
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
