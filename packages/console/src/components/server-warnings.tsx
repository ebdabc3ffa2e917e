import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { WarningContext } from '../api/use-warnings.ts';

/** Shows the warnings of all responses. The layout and each dialog render it, so a page never has to. */
export function ServerWarnings(): JSX.Element | null {
  const { texts, clear } = useContext(WarningContext);
  if (texts.length === 0) return null;
  const dismiss = (): void => {
    clear('changes');
    clear('reads');
  };
  return (
    <section class="server-warnings waiting" aria-label="Warnings">
      {texts.map((text) => (
        <p key={text} role="status">
          {text}
        </p>
      ))}
      <button type="button" class="quiet" onClick={dismiss}>
        Dismiss
      </button>
    </section>
  );
}
