import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

const saidForMs = 2_000;

/** Button that copies text to the clipboard without revealing it. */
export function Copy({
  text,
  what = 'Copy',
  name = '',
}: {
  readonly text: string;
  readonly what?: string;
  /** Name of the copied value, for screen readers. */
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

/** Masks a value until the user reveals it. The fixed-width mask also hides its length. */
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
