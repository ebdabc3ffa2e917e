import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

interface SearchBoxProps {
  readonly label: string;
  readonly placeholder: string;
  /** Receives the trimmed text when the user pauses. */
  readonly onSearch: (text: string) => void;
}

const typingPauseMs = 200;

/** Input for a search that the server runs. */
export function SearchBox({ label, placeholder, onSearch }: SearchBoxProps): JSX.Element {
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);
  const schedule = (text: string): void => {
    clearTimeout(timer.current);
    timer.current = setTimeout(() => onSearch(text), typingPauseMs);
  };
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={placeholder}
      onInput={(event) => schedule(event.currentTarget.value.trim())}
    />
  );
}
