export const piped = 1 |> String(%);
