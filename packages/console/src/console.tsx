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

/** Sealed, logged out, or at work: one of these three is shown. */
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

  // A node that is away for long takes nothing from the page: somebody may be writing there.
  const known = useRef<Answer>(undefined);
  if (status.kind === 'read') known.current = status.value;
  if (known.current === undefined)
    return status.kind === 'refused' ? (
      <Refused error={status.error} where="this node" />
    ) : (
      <p class="opening">Asking the node …</p>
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
        // Of a token that is gone and one that may not, both 403, only the first can't look itself up.
        if (error instanceof Refusal && error.status === 403 && !(await isAlive(token)))
          end('Your token has ended or was revoked. Log in again.');
        throw error;
      }
    },
  };
}

async function isAlive(token: string): Promise<boolean> {
  try {
    return (await lookUpSelf(token)) !== undefined;
  } catch {
    // Nobody knows: the next question tells.
    return true;
  }
}

function useExpiry(self: Fields | undefined, end: (why: string) => void): void {
  useEffect(() => {
    const seconds = numberOf(self?.['ttl']);
    if (seconds === 0) return undefined;
    // Not `expire_time`: the clock here may be another than the cluster's.
    const until = Date.now() + seconds * 1000;
    const look = setInterval(() => {
      if (Date.now() > until) end('Your token has ended. Log in again.');
    }, 1000);
    return () => clearInterval(look);
  }, [self, end]);
}
