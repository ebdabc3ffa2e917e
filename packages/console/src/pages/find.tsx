import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { findSecrets, type Found } from '../api/find-secrets.ts';
import { useSession } from '../api/session.ts';
import { refusalOf } from '../api/use-read.ts';
import { Empty, Trouble } from '../components/notices.tsx';
import { linkTo, type Place } from '../place.ts';

const shownAtOnce = 200;

interface Progress {
  readonly found: readonly Found[];
  readonly looked: number;
  readonly isOver: boolean;
  readonly trouble: string;
}

const begun: Progress = { found: [], looked: 0, isOver: false, trouble: '' };

/** Renders `#/find?q=…`, showing matches as the search progresses. */
export function Find({ query }: Place): JSX.Element {
  const session = useSession();
  const wanted = query.get('q') ?? '';
  const [progress, setProgress] = useState<Progress>(begun);
  useEffect(() => {
    if (wanted === '') return undefined;
    const gone = new AbortController();
    setProgress(begun);
    findSecrets(session, wanted, {
      signal: gone.signal,
      onProgress: (found, looked) => setProgress({ ...begun, found, looked }),
    }).then(
      () => setProgress((now) => ({ ...now, isOver: true })),
      (error: unknown) =>
        gone.signal.aborted || setProgress((now) => ({ ...now, isOver: true, trouble: refusalOf(error).message })),
    );
    return () => gone.abort();
  }, [wanted, session.token]);
  const { found, looked, isOver, trouble } = progress;
  return (
    <>
      <h1>{wanted === '' ? 'Find a secret' : `“${wanted}”`}</h1>
      <p class="words" role="status">
        {wanted === ''
          ? 'Enter part of a path or custom metadata.'
          : isOver
            ? `${found.length.toLocaleString()} found among ${looked.toLocaleString()} secrets that you can list`
            : `Searched ${looked.toLocaleString()} secrets …`}
      </p>
      <Trouble text={trouble} />
      {isOver && found.length === 0 ? (
        <Empty title="No matching secrets">
          <p>The search covers names and custom metadata, but not values.</p>
        </Empty>
      ) : null}
      <ul class="rows">
        {found.slice(0, shownAtOnce).map(({ mount, name, because }) => (
          <li key={`${mount}/${name}`}>
            <a class="row" href={linkTo('secrets', [mount, ...name.split('/')])}>
              <span class="name">
                {mount}/<Marked text={name} wanted={wanted} />
              </span>
              <span class="about">{because}</span>
            </a>
          </li>
        ))}
      </ul>
      {found.length > shownAtOnce ? (
        <p class="words">The first {shownAtOnce} are shown. Refine the search to see others.</p>
      ) : null}
    </>
  );
}

function Marked({ text, wanted }: { readonly text: string; readonly wanted: string }): JSX.Element {
  const at = text.toLowerCase().indexOf(wanted.toLowerCase());
  if (at < 0) return <>{text}</>;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, at + wanted.length)}</mark>
      {text.slice(at + wanted.length)}
    </>
  );
}
