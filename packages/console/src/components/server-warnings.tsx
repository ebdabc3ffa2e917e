import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { WarningContext } from '../api/use-warnings.ts';

interface ServerWarningsProps {
  /** Omits the warnings of the changes that were made before the first render. */
  readonly omitsEarlierChanges?: boolean;
}

/** Shows the warnings of all responses. The layout and each dialog render it, so a page never has to. */
export function ServerWarnings({ omitsEarlierChanges = false }: ServerWarningsProps): JSX.Element | null {
  const { items: all, clear } = useContext(WarningContext);
  const [omitted] = useState(omitsEarlierChanges ? all.filter(({ isLasting }) => isLasting) : []);
  const items = [...new Map(all.filter((one) => !omitted.includes(one)).map((one) => [one.text, one])).values()];
  if (items.length === 0) return null;
  const dismiss = (): void => {
    clear('changes');
    clear('reads');
  };
  return (
    <section class="server-warnings waiting" aria-label="Warnings">
      {items.map(({ path, text, isLasting }) => (
        <p key={text}>
          {/* It stays on other pages, where it would seem to concern their object. */}
          {!isLasting || path === '' ? null : (
            <>
              From your request to <code>{decodeURIComponent(path)}</code>:{' '}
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
