import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

const saidForMs = 2_000;

/** Copies without showing. */
export function Copy({
  text,
  what = 'Copy',
  name = '',
}: {
  readonly text: string;
  readonly what?: string;
  /** Of what is copied, for whoever can't see beside what the button stands. */
  readonly name?: string;
}): JSX.Element {
  const [outcome, setOutcome] = useState<string>();
  useEffect(() => {
    if (outcome === undefined) return undefined;
    const back = setTimeout(() => setOutcome(undefined), saidForMs);
    return () => clearTimeout(back);
  }, [outcome]);
  const copy = (): void => {
    navigator.clipboard.writeText(text).then(
      () => setOutcome('Copied'),
      () => setOutcome('Not allowed'),
    );
  };
  return (
    <button
      type="button"
      class="quiet"
      onClick={copy}
      aria-live="polite"
      aria-label={`${outcome ?? what} ${name}`.trim()}
    >
      {outcome ?? what}
    </button>
  );
}

/** A value that nobody sees who looks over a shoulder. The dots tell nothing of its length. */
export function Hidden({ text, name }: { readonly text: string; readonly name: string }): JSX.Element {
  const [isShown, setShown] = useState(false);
  return (
    <span class="hidden">
      {isShown ? (
        <code class="value">{text}</code>
      ) : (
        <span class="dots" aria-label="hidden">
          ••••••••••
        </span>
      )}
      <span class="actions">
        <button
          type="button"
          class="quiet"
          aria-pressed={isShown}
          aria-label={`Show ${name}`}
          onClick={() => setShown(!isShown)}
        >
          {isShown ? 'Hide' : 'Show'}
        </button>
        <Copy text={text} name={name} />
      </span>
    </span>
  );
}
