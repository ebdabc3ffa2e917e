// A refresh can remove a button or a dialog together with the error of its action. The page then shows that error.
import { type Context, createContext, type JSX } from 'preact';
import { useContext, useLayoutEffect, useRef } from 'preact/hooks';
import { ErrorMessage } from './notices.tsx';

/** Shows an error at the top of the page. An empty string removes it. */
export const PageErrorContext: Context<(text: string) => void> = createContext<(text: string) => void>(() => undefined);

/** After one of these events, the user has had the chance to read an error, and may have removed it herself. */
const userEvents = ['click', 'input', 'keydown', 'popstate'];

/**
 * Returns the function that takes the error of this component's latest action, or an empty string at its start.
 * The error moves to the page if the component is gone, or goes before the user does anything else.
 */
export function useErrorFallback(): (text: string) => void {
  const showOnPage = useContext(PageErrorContext);
  const unread = useRef('');
  const isRemoved = useRef(false);
  const startedAt = useRef('');
  useLayoutEffect(() => {
    const listening = new AbortController();
    const markRead = (): void => {
      unread.current = '';
    };
    for (const type of userEvents) addEventListener(type, markRead, { capture: true, signal: listening.signal });
    return () => {
      listening.abort();
      isRemoved.current = true;
      if (unread.current !== '') showOnPage(unread.current);
    };
  }, []);
  return (text) => {
    if (text === '') startedAt.current = location.hash;
    const isElsewhere = startedAt.current !== location.hash;
    unread.current = isElsewhere ? `It was on another page, ${startedAt.current}. ${text}` : text;
    if (isRemoved.current || text === '') showOnPage(unread.current);
  };
}

/** Shows the text of {@link PageErrorContext}. The removed button may have been far below it. */
export function PageError({ text }: { readonly text: string }): JSX.Element | null {
  useLayoutEffect(() => {
    if (text !== '') scrollTo(0, 0);
  }, [text]);
  return text === '' ? null : <ErrorMessage text={`Your last action failed. ${text}`} />;
}
