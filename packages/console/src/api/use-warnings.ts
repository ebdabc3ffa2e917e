import { type Context, createContext } from 'preact';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { isChange } from './precondition.ts';
import type { Requester } from './request.ts';
import type { Session } from './session.ts';

interface ServerWarning {
  /** Empty for the warning of a login. */
  readonly path: string;
  readonly text: string;
  /** True for the warning of a change, which stays when the change opens another page. */
  readonly isLasting: boolean;
}

export interface WarningLog {
  /** Oldest first. Several may have the same text. */
  readonly items: readonly ServerWarning[];
  /** Removes the warnings of changes, or those of reads. */
  readonly clear: (source: 'changes' | 'reads') => void;
}

export const WarningContext: Context<WarningLog> = createContext<WarningLog>({
  items: [],
  clear: () => undefined,
});

/** Bounds the list on a page that sends many requests. The newest warnings are kept. */
const warningsMax = 50;

/** Returns a requester that collects the warnings of all responses. A read replaces the earlier ones of its path. */
export function useWarnings({
  request: send,
  warnings: ofLogin,
}: Pick<Session, 'request' | 'warnings'>): readonly [Requester, WarningLog] {
  const [warnings, setWarnings] = useState<readonly ServerWarning[]>([]);
  useLayoutEffect(() => {
    if (ofLogin !== undefined) setWarnings(ofLogin.map((text) => ({ path: '', text, isLasting: true })));
  }, [ofLogin]);
  const request = useMemo<Requester>(
    () => async (path, options) => {
      const response = await send(path, options);
      if (options?.showsOwnWarnings === true) return response;
      const added = response.warnings.map((text) => ({ path, text, isLasting: isChange(options?.precondition) }));
      setWarnings((earlier) => {
        const kept = earlier.filter((warning) => warning.isLasting || warning.path !== path);
        return added.length === 0 && kept.length === earlier.length ? earlier : [...kept, ...added].slice(-warningsMax);
      });
      return response;
    },
    [send],
  );
  const log = useMemo<WarningLog>(
    () => ({
      items: warnings,
      clear: (source) => setWarnings((all) => all.filter(({ isLasting }) => isLasting !== (source === 'changes'))),
    }),
    [warnings],
  );
  return [request, log];
}
