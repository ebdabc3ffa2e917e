import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

const feedbackMs = 2_000;

/** Button that copies text to the clipboard without revealing it. */
export function CopyButton({
  text,
  label = 'Copy',
  name = '',
}: {
  /** A function is called at the click. */
  readonly text: string | (() => string);
  readonly label?: string;
  /** Name of the copied value, for screen readers. */
  readonly name?: string;
}): JSX.Element {
  const [outcome, setOutcome] = useState<string>();
  useEffect(() => {
    if (outcome === undefined) return undefined;
    const timer = setTimeout(() => setOutcome(undefined), feedbackMs);
    return () => clearTimeout(timer);
  }, [outcome]);
  const copy = async (): Promise<void> => {
    try {
      // `clipboard` exists only on HTTPS and loopback.
      await navigator.clipboard.writeText(typeof text === 'string' ? text : text());
      setOutcome('Copied');
    } catch {
      setOutcome('Not copied');
    }
  };
  return (
    <button
      type="button"
      class="quiet"
      onClick={() => void copy()}
      aria-live="polite"
      aria-label={`${outcome ?? label} ${name}`.trim()}
    >
      {outcome ?? label}
    </button>
  );
}

/** Masks a value until the user reveals it. The fixed-width mask also hides its length. */
export function MaskedValue({ text, name }: { readonly text: string; readonly name: string }): JSX.Element {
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
        <CopyButton text={text} name={name} />
      </span>
    </span>
  );
}
