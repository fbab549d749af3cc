export const shared = { send: () => Promise.reject(new Error("not mocked")) };
export const connect = () => shared;
export class Radio {
  call() {}
}
