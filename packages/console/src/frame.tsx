import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { type Fields, fieldsOf, numberOf, textOf } from './api/fields.ts';
import { useSession } from './api/session.ts';
import { useRead } from './api/use-read.ts';
import { Access } from './pages/access.tsx';
import { Audit } from './pages/audit.tsx';
import { Certificates } from './pages/certificates.tsx';
import { Cluster } from './pages/cluster.tsx';
import { Credentials } from './pages/credentials.tsx';
import { Find } from './pages/find.tsx';
import { Secrets } from './pages/secrets.tsx';
import { ClusterMark, type Step } from './components/cluster-mark.tsx';
import { Lifeline, useNow } from './components/time.tsx';
import { go, linkTo, type Place, usePlace } from './place.ts';

const rooms: readonly { readonly room: string; readonly name: string; readonly Page: (place: Place) => JSX.Element }[] =
  [
    { room: 'secrets', name: 'Secrets', Page: Secrets },
    { room: 'certificates', name: 'Certificates', Page: Certificates },
    { room: 'credentials', name: 'Credentials', Page: Credentials },
    { room: 'access', name: 'Access', Page: Access },
    { room: 'audit', name: 'Audit', Page: Audit },
    { room: 'cluster', name: 'Cluster', Page: Cluster },
  ];
const lookEveryMs = 3_000;

interface FrameProps {
  readonly isWaiting: boolean;
  readonly onSelf: (self: Fields) => void;
}

/** Renders the navigation, cluster status and session status around the current page. */
export function Frame({ isWaiting, onSelf }: FrameProps): JSX.Element {
  const place = usePlace();
  const shown = rooms.find(({ room }) => room === place.room) ?? rooms[0];
  const isFinding = place.room === 'find';
  const heading = useRef<HTMLElement>(null);
  const at = [place.room, ...place.parts].join('/');
  // Move focus after navigation, so that screen readers announce the new page.
  useEffect(() => heading.current?.focus({ preventScroll: true }), [at]);
  return (
    <div class="frame">
      <a class="skip" href="#page" onClick={(event) => (event.preventDefault(), heading.current?.focus())}>
        Skip to content
      </a>
      <header class="side">
        <Mark />
        <FindBox query={isFinding ? (place.query.get('q') ?? '') : ''} />
        <nav aria-label="Sections">
          {rooms.map(({ room, name }) => (
            <a key={room} href={linkTo(room)} aria-current={!isFinding && room === shown?.room ? 'page' : undefined}>
              {name}
            </a>
          ))}
        </nav>
        <Oneself onSelf={onSelf} />
      </header>
      <main id="page" ref={heading} tabIndex={-1}>
        {isWaiting ? (
          <p class="waiting" role="status">
            The cluster is electing a leader, or this node is unreachable. Retrying automatically.
          </p>
        ) : null}
        {isFinding || shown === undefined ? <Find {...place} /> : <shown.Page {...place} />}
      </main>
    </div>
  );
}

function Mark(): JSX.Element {
  const { ask } = useSession();
  const [state] = useRead('mark', async (signal) => (await ask('sys/cluster/members', { signal })).data, lookEveryMs);
  const members =
    state.kind === 'read' && Array.isArray(state.value['members']) ? state.value['members'].map(fieldsOf) : [];
  const steps: readonly Step[] = members.map((member) => ({
    name: textOf(member['name']),
    state: member['is_reachable'] !== true ? 'away' : member['is_leader'] === true ? 'leads' : 'follows',
  }));
  return (
    <a class="mark" href={linkTo('cluster')}>
      <ClusterMark steps={steps} />
      <span>Lockstep</span>
    </a>
  );
}

/** Search box for all secrets. Pressing `/` focuses it. */
function FindBox({ query }: { readonly query: string }): JSX.Element {
  const box = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const typed = (event: KeyboardEvent): void => {
      const isTyping =
        event.target instanceof HTMLElement && event.target.matches('input, textarea, select, [contenteditable]');
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      box.current?.focus();
    };
    addEventListener('keydown', typed);
    return () => removeEventListener('keydown', typed);
  }, []);
  return (
    <form
      role="search"
      class="find"
      onSubmit={(event) => {
        event.preventDefault();
        go(linkTo('find', [], { q: box.current?.value ?? '' }));
      }}
    >
      <input
        ref={box}
        type="search"
        aria-label="Find a secret"
        placeholder="Find a secret"
        defaultValue={query}
        key={query}
      />
      <kbd aria-hidden="true">/</kbd>
    </form>
  );
}

function Oneself({ onSelf }: { readonly onSelf: (self: Fields) => void }): JSX.Element {
  const { self, ask, end } = useSession();
  const now = useNow(5000);
  const until = Date.parse(textOf(self['expire_time']));
  const from = numberOf(self['creation_time']) * 1000;
  const isLate = until - now < (until - from) / 3;
  const stay = async (): Promise<void> => {
    await ask('auth/token/renew-self', { method: 'POST', body: {} });
    onSelf((await ask('auth/token/lookup-self')).data);
  };
  const leave = async (): Promise<void> => {
    // Do not revoke a root token on logout, because it may be the only one.
    const isRoot = Array.isArray(self['policies']) && self['policies'].includes('root');
    if (!isRoot) await ask('auth/token/revoke-self', { method: 'POST', body: {} }).catch(() => undefined);
    end();
  };
  return (
    <div class="oneself">
      <span class="who">{textOf(self['display_name']) || 'token'}</span>
      {Number.isNaN(until) ? (
        <span class="words">{'id' in self ? 'never expires' : 'token details unavailable'}</span>
      ) : (
        <Lifeline fromMs={from} untilMs={until} />
      )}
      {self['renewable'] === true && isLate ? (
        <button type="button" class="quiet" onClick={() => void stay()}>
          Stay logged in
        </button>
      ) : null}
      <button type="button" class="quiet" onClick={() => void leave()}>
        Log out
      </button>
    </div>
  );
}
