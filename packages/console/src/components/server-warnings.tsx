import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { WarningContext } from '../api/use-warnings.ts';

/** Shows the warnings of all responses. The layout and each dialog render it, so a page never has to. */
export function ServerWarnings(): JSX.Element | null {
  const { items, clear } = useContext(WarningContext);
  if (items.length === 0) return null;
  const dismiss = (): void => {
    clear('changes');
    clear('reads');
  };
  return (
    <section class="server-warnings waiting" aria-label="Warnings">
      {items.map(({ change, text }) => (
        <p key={text}>
          {/* It stays on other pages and in their dialogs, where it would seem to concern their object. */}
          {change === '' ? null : (
            <>
              From your request to <code>{decodeURIComponent(change)}</code>:{' '}
            </>
          )}
          <span role="status">{text}</span>
        </p>
      ))}
      <button type="button" class="quiet" onClick={dismiss}>
        Dismiss
      </button>
    </section>
  );
}
