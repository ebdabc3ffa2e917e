import type { JSX } from 'preact';
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type Answer, ask, Refusal } from './api/ask.ts';
import { type Fields, numberOf, textOf } from './api/fields.ts';
import { lookUpSelf, type Session, SessionContext } from './api/session.ts';
import { useRead } from './api/use-read.ts';
import { Frame } from './frame.tsx';
import { Login } from './pages/login.tsx';
import { Unseal } from './pages/unseal.tsx';
import { Refused } from './components/notices.tsx';

const lookEveryMs = 3_000;

/** Root component. Renders the unseal page, the login page or the main layout. */
export function Console(): JSX.Element {
  const [isWaiting, setWaiting] = useState(false);
  const [status] = useRead('status', (signal) => ask('sys/seal-status', { signal }, setWaiting), lookEveryMs);
  const [held, setHeld] = useState<{ readonly token: string; readonly self: Fields }>();
  const [farewell, setFarewell] = useState('');

  const end = useCallback((why = '') => {
    setHeld(undefined);
    setFarewell(why);
  }, []);
  const session = useMemo(() => held && sessionOf(held, { setWaiting, end }), [held, end]);
  useExpiry(held?.self, end);

  // Keep the last known status during an outage, so that unsaved edits are not lost.
  const known = useRef<Answer>(undefined);
  if (status.kind === 'read') known.current = status.value;
  if (known.current === undefined)
    return status.kind === 'refused' ? (
      <Refused error={status.error} where="this node" />
    ) : (
      <p class="opening">Connecting …</p>
    );
  const { data } = known.current;
  if (data['initialized'] !== true) return <Unseal status={data} />;
  if (data['sealed'] === true) return <Unseal status={data} />;
  if (session === undefined)
    return <Login clusterName={textOf(data['cluster_name'])} farewell={farewell} onLogin={setHeld} />;
  return (
    <SessionContext.Provider value={session}>
      <Frame isWaiting={isWaiting} onSelf={(self) => setHeld({ token: session.token, self })} />
    </SessionContext.Provider>
  );
}

interface Around {
  readonly setWaiting: (isWaiting: boolean) => void;
  readonly end: (why?: string) => void;
}

function sessionOf(
  { token, self }: { readonly token: string; readonly self: Fields },
  { setWaiting, end }: Around,
): Session {
  return {
    token,
    self,
    end,
    ask: async (path, question) => {
      try {
        return await ask(path, { ...question, token }, setWaiting);
      } catch (error) {
        // A 403 means either an invalid token or a missing permission. A self-lookup distinguishes them.
        if (error instanceof Refusal && error.status === 403 && !(await isAlive(token)))
          end('Your token has expired or was revoked. Log in again.');
        throw error;
      }
    },
  };
}

async function isAlive(token: string): Promise<boolean> {
  try {
    return (await lookUpSelf(token)) !== undefined;
  } catch {
    // The lookup was inconclusive, so keep the session until the next request.
    return true;
  }
}

function useExpiry(self: Fields | undefined, end: (why: string) => void): void {
  useEffect(() => {
    const seconds = numberOf(self?.['ttl']);
    if (seconds === 0) return undefined;
    // Use the TTL instead of `expire_time`, because the browser's clock may differ from the cluster's.
    const until = Date.now() + seconds * 1000;
    const look = setInterval(() => {
      if (Date.now() > until) end('Your token has expired. Log in again.');
    }, 1000);
    return () => clearInterval(look);
  }, [self, end]);
}
